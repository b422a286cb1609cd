using System.Runtime.InteropServices;
using System.Threading.Channels;
using RaftSim.Cli.Processes;

namespace RaftSim.Cli;

/// <summary>Reads the keys that the user presses in the terminal of this process.</summary>
/// <remarks>
/// On Unix, <see cref="Console.ReadKey()"/> cannot follow a job between foreground and background: it blocks, it does not set the
/// mode again after <c>fg</c>, and at exit it restores the mode from the start, which may be that of the shell's line editor.
/// </remarks>
internal sealed partial class Keyboard
{
    // A shell sends no signal when it moves a running job to the foreground.
    private const int PollIntervalMs = 100;

    // TCSANOW and TCSAFLUSH.
    private const int Now = 0, AfterFlush = 2;

    private readonly Lock _gate = new();
    private readonly PosixSignalRegistration[] _registrations;
    private readonly TaskCompletionSource _restored = new();
    private uint[]? _shellMode;

    private Keyboard()
    {
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Restore();
        _registrations =
        [
            .. new[] { PosixSignal.SIGINT, PosixSignal.SIGQUIT, PosixSignal.SIGTERM }
                .Select(signal => PosixSignalRegistration.Create(signal, _ => Restore())),
        ];
    }

    /// <summary>
    /// Starts reading keys without echo, until the process is told to end. Discards type-ahead from before the program showed its
    /// key bindings, because it was meant for the shell.
    /// </summary>
    public static ChannelReader<char> Read()
    {
        Channel<char> keys = Channel.CreateUnbounded<char>();
        Keyboard? unix = OperatingSystem.IsWindows() ? null : new();
        unix?.TrySetMode(AfterFlush);
        Action<ChannelWriter<char>> read = unix is null ? ReadConsole : unix.ReadTerminal;
        new Thread(() => read(keys.Writer)) { Name = "keyboard", IsBackground = true }.Start();
        return keys.Reader;
    }

    private static void ReadConsole(ChannelWriter<char> keys)
    {
        try
        {
            while (Console.KeyAvailable)
            {
                Console.ReadKey(intercept: true);
            }

            while (true)
            {
                keys.TryWrite(Console.ReadKey(intercept: true).KeyChar);
            }
        }
        catch (Exception e) when (e is InvalidOperationException or IOException)
        {
            // The console was closed.
            keys.TryComplete();
        }
    }

    private void ReadTerminal(ChannelWriter<char> keys)
    {
        byte[] buffer = new byte[1_024];
        while (HangUpDetector.IsInputTerminal() && !_restored.Task.IsCompleted)
        {
            if (!TrySetMode(Now))
            {
                _restored.Task.Wait(PollIntervalMs);
            }
            else if (Posix.WaitForInput(PollIntervalMs) && JobControl.IsInForeground())
            {
                // The letters in an escape sequence, as of an arrow key, are not keys.
                int count = (int)LibcRead(0, buffer, (nuint)buffer.Length);
                foreach (byte key in buffer.Take(count).TakeWhile(static key => key != '\e'))
                {
                    keys.TryWrite((char)key);
                }
            }
        }

        keys.TryComplete();
    }

    // Returns whether the keys are this process's to read.
    private bool TrySetMode(int when)
    {
        lock (_gate)
        {
            uint[] current = new uint[32];
            if (_restored.Task.IsCompleted || !JobControl.IsInForeground() || TcGetAttr(0, current) != 0)
            {
                return false;
            }

            // Clears IXON in c_iflag, and ECHO and ICANON in c_lflag. Source: termios.h, whose flags have 64 bits on macOS.
            uint[] mode = [.. current];
            mode[0] &= OperatingSystem.IsMacOS() ? ~0x200u : ~0x400u;
            int lflagIndex = OperatingSystem.IsMacOS() ? 6 : 3;
            mode[lflagIndex] &= OperatingSystem.IsMacOS() ? ~0x108u : ~0xAu;
            if (mode.SequenceEqual(current))
            {
                return true;
            }

            _shellMode = current;
            return TcSetAttr(0, when, mode) == 0;
        }
    }

    // In the background, the shell has already set its own mode.
    private void Restore()
    {
        lock (_gate)
        {
            if (_restored.TrySetResult() && _shellMode is not null && JobControl.IsInForeground())
            {
                _ = TcSetAttr(0, Now, _shellMode);
            }

            // A registration ends when it is collected.
            GC.KeepAlive(_registrations);
        }
    }

    [LibraryImport("libc", EntryPoint = "tcgetattr")]
    private static partial int TcGetAttr(int descriptor, [Out] uint[] mode);

    [LibraryImport("libc", EntryPoint = "tcsetattr")]
    private static partial int TcSetAttr(int descriptor, int when, uint[] mode);

    [LibraryImport("libc", EntryPoint = "read")]
    private static partial nint LibcRead(int descriptor, [Out] byte[] buffer, nuint count);
}
