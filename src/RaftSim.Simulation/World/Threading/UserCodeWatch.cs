using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>Makes a hang or a stack overflow in the user's code tell the seed of its world.</summary>
internal sealed class UserCodeWatch(World world)
{
    /// <summary>The invariant that each call of the user's code returns.</summary>
    public const string CodeReturns = "code-returns";

    private Action<Action>? _withSeedOnStack;
    private Watchdog? _watchdog;
    private object? _caller;

    /// <summary>Whether the world has a process with the user's code.</summary>
    public bool HasProcess { get; set; }

    /// <summary>Runs the world's loop.</summary>
    public void Run(Action loop)
    {
        // Native AOT can neither abort a thread nor compile a method.
        if (!RuntimeFeature.IsDynamicCodeSupported || _watchdog is not null || !(HasProcess || world.HasUserMachine))
        {
            loop();
            return;
        }

        Action<Action> withSeedOnStack = _withSeedOnStack ??= CompileFrame($"RaftSim_simulates_seed_{world.Seed}");
        _watchdog = Watchdog.OfThread;
        try
        {
            if (_watchdog.Run(() => withSeedOnStack(loop), world.Options.HangSeconds) is { } problem)
            {
                throw new ViolationException(CodeReturns, $"{DescribeCaller()} {problem}");
            }
        }
        finally
        {
            _watchdog = null;
        }
    }

    /// <summary>Watches the code that runs until the result is disposed.</summary>
    /// <param name="caller">A <see cref="SimProcess"/>, or the <see cref="SimServer"/> whose state machine is called.</param>
    public Call Enter(object caller)
    {
        _caller = caller;
        _watchdog?.Enter();
        return new(_watchdog);
    }

    // A stack overflow ends the program at once, which prints only the names of the methods on the stack.
    private static Action<Action> CompileFrame(string name)
    {
        if (!RuntimeFeature.IsDynamicCodeSupported)
        {
            return static action => action();
        }

        DynamicMethod method = new(name, null, [typeof(Action)]);
        ILGenerator code = method.GetILGenerator();
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Callvirt, typeof(Action).GetMethod(nameof(Action.Invoke))!);

        // A tail call would remove the frame.
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Call, typeof(GC).GetMethod(nameof(GC.KeepAlive))!);
        code.Emit(OpCodes.Ret);
        return method.CreateDelegate<Action<Action>>();
    }

    private string DescribeCaller() => _caller switch
    {
        SimServer { Apply.CommandInProgress: { IsEmpty: false } command } server =>
            $"the state machine of server {server.Number}, at the command {ByteFormatter.Of(command.Span)},",
        SimServer server => $"the state machine of server {server.Number}",
        _ => ((SimProcess)_caller!).Name,
    };

    /// <summary>A call that is being watched.</summary>
    internal readonly ref struct Call(Watchdog? watchdog)
    {
        public void Dispose() => watchdog?.Exit();
    }
}
