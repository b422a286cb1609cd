using System.ComponentModel;
using System.Diagnostics;
using System.IO.Pipes;
using System.Text;

namespace RaftSim.Cli.Processes;

/// <summary>
/// The guard on Linux and macOS: a shell that reads a pipe, which ends when this process dies. It has its own process group, so
/// that a signal which stops or kills the whole job does not reach it. Not thread-safe.
/// </summary>
internal sealed class ShellGuard : ICommandGuard
{
    // The last line of the input is the command's process ID, or empty. The argument names an environment variable that only the
    // command's descendants have, which reveals those whose parent has ended. Each process is first stopped, so that it cannot
    // fork unnoticed.
    private const string Script = """
        trap '' HUP INT QUIT TERM
        marker=$1 found= command=
        while read -r line; do command=$line; done
        descendants() {
          if grep -qs "$marker" /proc/$$/cmdline; then
            { grep -ls "$marker=1" /proc/[0-9]*/environ
              [ -z "$found" ] || grep -lsE "^PPid:.($(echo $found | tr ' ' '|'))\$" /proc/[0-9]*/status
            } | cut -d / -f 3
          else
            ps -AEww -o pid= -o ppid= -o command= | while read -r id parent rest; do
              case "$rest" in (*"$marker=1"*) echo $id; esac
              case "$found " in (*" $parent "*) echo $id; esac
            done
          fi
        }
        while
          known=$found
          for id in $command $(descendants); do
            case "$found " in (*" $id "*) ;; (*) kill -s STOP $id; found="$found $id"; esac
          done
          [ "$found" != "$known" ]
        do :; done
        [ -z "$found" ] || kill -s KILL $found
        """;

    // A nested lock adds its own variable, and keeps this one.
    private readonly string _marker = $"VAR_LOCK_{Guid.NewGuid():N}";
    private readonly AnonymousPipeServerStream _pipe = new(PipeDirection.Out);
    private bool _hasEnded;

    /// <summary>Starts the shell.</summary>
    public ShellGuard()
    {
        try
        {
            // The shell's name lacks "raftsim", so that killing this program by its name spares the shell.
            Id = Posix.SpawnInNewGroup(
                ["/bin/sh", "-c", Script, "lock-guard", _marker],
                [$"PATH=/usr/bin:/bin:{Environment.GetEnvironmentVariable("PATH") ?? "/usr/local/bin"}"],
                (int)_pipe.ClientSafePipeHandle.DangerousGetHandle());
        }
        catch (Win32Exception e)
        {
            throw new UsageException($"var lock: cannot start /bin/sh, which ends the command with it: {e.Message}", e);
        }
        finally
        {
            _pipe.DisposeLocalCopyOfClientHandle();
        }
    }

    /// <summary>The shell's process ID. Only this class may reap it.</summary>
    public int Id { get; }

    /// <inheritdoc/>
    public Process Start(ProcessStartInfo start)
    {
        start.Environment[_marker] = "1";
        Process command = Process.Start(start)!;
        Send(FormattableString.Invariant($"{command.Id}\n"));
        return command;
    }

    /// <inheritdoc/>
    public void OnCommandExited() => Send("\n");

    /// <inheritdoc/>
    public void KillDescendants()
    {
        _pipe.Dispose();
        Posix.Reap(Id);
        _hasEnded = true;
    }

    /// <summary>Ends the shell without its search for processes.</summary>
    public void Dispose()
    {
        if (!_hasEnded)
        {
            Signals.Send(Id, Signals.SigKill);
            Posix.Reap(Id);
        }

        _pipe.Dispose();
    }

    private void Send(string line)
    {
        try
        {
            _pipe.Write(Encoding.ASCII.GetBytes(line));
        }
        catch (IOException)
        {
            // The shell was killed. This process still renews the lock, so the command may continue.
        }
    }
}
