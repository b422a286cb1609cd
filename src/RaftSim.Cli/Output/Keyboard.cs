using System.Threading.Channels;

namespace RaftSim.Cli;

/// <summary>Reads the keys that the user presses in the terminal of this process.</summary>
internal static class Keyboard
{
    /// <summary>
    /// Starts reading keys without echo. A background thread blocks on the next key until the process exits, which also restores
    /// the terminal.
    /// </summary>
    public static ChannelReader<char> Read()
    {
        Channel<char> keys = Channel.CreateUnbounded<char>();
        new Thread(() => Read(keys.Writer)) { Name = "keyboard", IsBackground = true }.Start();
        return keys.Reader;
    }

    private static void Read(ChannelWriter<char> keys)
    {
        try
        {
            // Discards type-ahead from before the program showed its key bindings, because it was meant for the shell.
            while (IsConnected() && Console.KeyAvailable)
            {
                Console.ReadKey(intercept: true);
            }

            ConsoleKeyInfo key = Console.ReadKey(intercept: true);
            while (IsConnected())
            {
                keys.TryWrite(key.KeyChar);
                key = Console.ReadKey(intercept: true);
            }
        }
        catch (Exception e) when (e is InvalidOperationException or IOException)
        {
            // The terminal was closed.
        }

        keys.TryComplete();
    }

    // After a hang-up, ReadKey returns immediately on every call, reporting end of input as a key.
    private static bool IsConnected() => OperatingSystem.IsWindows() || HangUpDetector.IsInputTerminal();
}
