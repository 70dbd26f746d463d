// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting;

/// <summary>Typed commands.</summary>
public partial class RaftGroup
{
    /// <summary>
    /// Applies a command to a <see cref="RaftStateMachine{TCommand, TResult}"/>, with the guarantees of
    /// <see cref="ProposeAsync(ReadOnlyMemory{byte}, CancellationToken)"/>.
    /// </summary>
    /// <typeparam name="TResult">The state machine's result type.</typeparam>
    /// <param name="command">An instance of the state machine's command type.</param>
    /// <param name="cancellationToken">Cancels the call. The command may still be applied.</param>
    /// <returns>The command's result.</returns>
    /// <exception cref="ArgumentException">A type does not match, or the command cannot be serialized. Nothing was proposed.</exception>
    /// <exception cref="InvalidOperationException">The command was applied, but its result cannot be serialized.</exception>
    /// <exception cref="RaftException">The command was not applied, or its outcome is unknown.</exception>
    public virtual async Task<TResult> ProposeAsync<TResult>(object command, CancellationToken cancellationToken = default)
    {
        byte[] encoded = TypedCommands.Encode<TResult>(StateMachine, command);
        byte[] result = await ProposeOnceAsync(encoded, null, isTyped: true, cancellationToken);
        return TypedCommands.Decode<TResult>(StateMachine, result);
    }

    /// <summary>
    /// Applies a command to a <see cref="RaftStateMachine{TCommand, TResult}"/> once per ID, with the guarantees of
    /// <see cref="ProposeAsync(ReadOnlyMemory{byte}, string, CancellationToken)"/>.
    /// </summary>
    /// <typeparam name="TResult">The state machine's result type.</typeparam>
    /// <param name="command">An instance of the state machine's command type.</param>
    /// <param name="commandId">Identifies the command across retries.</param>
    /// <param name="cancellationToken">Cancels the call. The command may still be applied.</param>
    /// <returns>The command's original result.</returns>
    /// <exception cref="ArgumentException">A type or the ID is invalid, or the command cannot be serialized.</exception>
    /// <exception cref="InvalidOperationException">The command was applied, but its result cannot be serialized.</exception>
    /// <exception cref="RaftException">The command was not applied, or its outcome is unknown.</exception>
    public virtual async Task<TResult> ProposeAsync<TResult>(
        object command,
        string commandId,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(commandId);
        byte[] encoded = TypedCommands.Encode<TResult>(StateMachine, command);
        byte[] result = await ProposeOnceAsync(encoded, commandId, isTyped: true, cancellationToken);
        return TypedCommands.Decode<TResult>(StateMachine, result);
    }
}
