using System.Diagnostics.CodeAnalysis;
using RaftSim.Server;

namespace RaftSim.Runtime;

// Commands with an idempotency key.
public sealed partial class RaftClient
{
    /// <summary>
    /// Applies a command only once while its key lasts, and returns its result. A repeat with the same key, through any server or
    /// process, gets the first result. After an unknown outcome, this method retries for up to a minute.
    /// </summary>
    /// <param name="command">The command. It must not be modified until the call completes.</param>
    /// <param name="key">The key. With <see langword="null"/>, the command is sent once, without a key.</param>
    /// <param name="cancellationToken">Cancels the wait. Whether the command is applied is then unknown.</param>
    /// <exception cref="RaftRequestException">The request failed. A later attempt must have the same key.</exception>
    [SuppressMessage("ApiDesign", "RS0026", Justification = "Only this overload has a key, which is required.")]
    public async Task<ReadOnlyMemory<byte>> ApplyAsync(
        ReadOnlyMemory<byte> command, IdempotencyKey? key, CancellationToken cancellationToken = default) =>
        (await ApplyWithIndexAsync(command, key, cancellationToken).ConfigureAwait(false)).Result;

    /// <summary>Applies a command only once while its key lasts, and returns its first result and index.</summary>
    /// <inheritdoc cref="ApplyAsync(ReadOnlyMemory{byte}, IdempotencyKey, CancellationToken)"/>
    [SuppressMessage("ApiDesign", "RS0026", Justification = "Only this overload has a key, which is required.")]
    public async Task<CommandReply> ApplyWithIndexAsync(
        ReadOnlyMemory<byte> command, IdempotencyKey? key, CancellationToken cancellationToken = default)
    {
        ThrowIfFailed(key?.Problem() is { } problem ? new ErrorReply(ServerErrorKind.Refused, problem) : null);
        ProposeRequest request = new(CopyIfCancellable(command, cancellationToken)) { Key = key };
        Task<ServerReply> reply =
            key is null ? SendAsync(request, cancellationToken) : SendWithRetriesAsync(request, cancellationToken);
        return Expect<CommandReply>(await reply.ConfigureAwait(false));
    }

    /// <summary>Applies a typed command only once while its key lasts, and returns its first result.</summary>
    /// <typeparam name="TCommand">The exact type that the state machine reads, not a derived type.</typeparam>
    /// <typeparam name="TCommandResult">The type of the result.</typeparam>
    /// <param name="command">The command.</param>
    /// <param name="serializer">The state machine's serializer or JSON context.</param>
    /// <param name="key">The key. With <see langword="null"/>, the command is sent once, without a key.</param>
    /// <param name="cancellationToken">Cancels the wait. Whether the command is applied is then unknown.</param>
    /// <exception cref="RaftRequestException">The request failed. A later attempt must have the same key.</exception>
    [SuppressMessage("ApiDesign", "RS0026", Justification = "Only this overload has a key, which is required.")]
    public async Task<TCommandResult> ApplyAsync<TCommand, TCommandResult>(
        TCommand command, RaftSerializer serializer, IdempotencyKey? key, CancellationToken cancellationToken = default) =>
        (await ApplyWithIndexAsync<TCommand, TCommandResult>(command, serializer, key, cancellationToken)
            .ConfigureAwait(false)).Answer;

    /// <summary>Applies a typed command only once while its key lasts, and returns its first result and index.</summary>
    /// <inheritdoc cref="ApplyAsync{TCommand, TCommandResult}(TCommand, RaftSerializer, IdempotencyKey, CancellationToken)"/>
    [SuppressMessage("ApiDesign", "RS0026", Justification = "Only this overload has a key, which is required.")]
    public async Task<(TCommandResult Answer, LogIndex Index)> ApplyWithIndexAsync<TCommand, TCommandResult>(
        TCommand command, RaftSerializer serializer, IdempotencyKey? key, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(serializer);
        byte[] bytes = serializer.RequestToBytes(command);
        CommandReply reply = await ApplyWithIndexAsync(bytes, key, cancellationToken).ConfigureAwait(false);
        return (serializer.ReadResult<TCommandResult>(reply.Result), reply.Index);
    }

    private async Task<ServerReply> SendWithRetriesAsync(ProposeRequest request, CancellationToken cancellationToken)
    {
        TimeProvider time = IOperatorWithTime.Of(_server);
        MonotonicClock clock = new(time);
        KeyedCall call = new(clock.Now, KeyedCall.RetryTimeout);
        ServerReply? final = call.HandleReply(await SendAsync(request, cancellationToken).ConfigureAwait(false));
        while (final is null)
        {
            await Task.Delay(call.Backoff.ToTimeSpan(), time, cancellationToken).ConfigureAwait(false);
            if (Stopping.IsCancellationRequested || !call.MayRetry(clock.Now))
            {
                return call.OutcomeUnknown;
            }

            try
            {
                final = call.HandleReply(await SendAsync(request, cancellationToken).ConfigureAwait(false));
            }
            catch (ObjectDisposedException)
            {
                return call.OutcomeUnknown;
            }
        }

        return final;
    }
}
