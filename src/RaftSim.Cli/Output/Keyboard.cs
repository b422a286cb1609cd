using System.Threading.Channels;

namespace RaftSim.Cli;

/// <summary>Reads the keys that the user presses in the terminal of this process.</summary>
internal static class Keyboard
{
    /// <summary>
    /// Starts to read keys without showing them. A thread waits for the next key until the process ends, which also
    /// restores the terminal.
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
            // Discards keys that were typed before the program explained its own keys, because they were meant for the shell.
            while (IsConnected() && Console.KeyAvailable)
            {
                Console.ReadKey(intercept: true);
            }

            while (Console.ReadKey(intercept: true) is var key && IsConnected())
            {
                keys.TryWrite(key.KeyChar);
            }
        }
        catch (Exception e) when (e is InvalidOperationException or IOException)
        {
            // The terminal is gone.
        }

        keys.TryComplete();
    }

    // After a hang-up, .NET reports the end of the input as a key, at once and for ever.
    private static bool IsConnected() => OperatingSystem.IsWindows() || TerminalWatch.IsInputTerminal();
}
