// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Raft.Hosting;

/// <summary>A <see cref="RaftGroup"/> that replicates a <see cref="RaftStateMachine{TCommand, TResult}"/>. Thread-safe.</summary>
/// <typeparam name="TCommand">The state machine's command type.</typeparam>
/// <typeparam name="TResult">The state machine's result type.</typeparam>
public class RaftGroup<TCommand, TResult> : RaftGroup
{
    /// <summary>Creates a member. Call <see cref="RaftGroup.StartAsync"/> to start it, or use <c>AddRaftGroup</c>.</summary>
    /// <param name="name">The group name, 1 to 256 characters long. It must be the same on all members.</param>
    /// <param name="options">The options. Do not change them after this call.</param>
    /// <param name="stateMachine">The state machine.</param>
    /// <param name="logger">The logger, or null to disable logging.</param>
    /// <exception cref="ArgumentException">The name or an option is not valid.</exception>
    public RaftGroup(string name, RaftGroupOptions options, RaftStateMachine<TCommand, TResult> stateMachine, ILogger? logger = null)
        : base(name, options, stateMachine, logger) { }

    /// <summary>Initializes an instance for mocking. Override every member that the test uses.</summary>
    protected RaftGroup() { }

    /// <summary>
    /// Applies a command, with the guarantees of <see cref="RaftGroup.ProposeAsync(ReadOnlyMemory{byte}, CancellationToken)"/>.
    /// </summary>
    /// <param name="command">The command.</param>
    /// <param name="cancellationToken">Cancels the call. The command may still be applied.</param>
    /// <returns>The command's result.</returns>
    /// <exception cref="ArgumentException">The command cannot be serialized. Nothing was proposed.</exception>
    /// <exception cref="InvalidOperationException">The command was applied, but its result cannot be serialized.</exception>
    /// <exception cref="RaftException">The command was not applied, or its outcome is unknown.</exception>
    public virtual Task<TResult> ProposeAsync(TCommand command, CancellationToken cancellationToken = default) =>
        ProposeTypedAsync(command, null, cancellationToken);

    /// <summary>
    /// Applies a command once per ID, with the guarantees of
    /// <see cref="RaftGroup.ProposeAsync(ReadOnlyMemory{byte}, string, CancellationToken)"/>.
    /// </summary>
    /// <param name="command">The command.</param>
    /// <param name="commandId">Identifies the command across retries.</param>
    /// <param name="cancellationToken">Cancels the call. The command may still be applied.</param>
    /// <returns>The command's original result.</returns>
    /// <exception cref="ArgumentException">The ID is empty or belongs to another command, or the command cannot be serialized.</exception>
    /// <exception cref="InvalidOperationException">The command was applied, but its result cannot be serialized.</exception>
    /// <exception cref="RaftException">The command was not applied, or its outcome is unknown.</exception>
    public virtual async Task<TResult> ProposeAsync(TCommand command, string commandId, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(commandId);
        return await ProposeTypedAsync(command, commandId, cancellationToken);
    }

    private async Task<TResult> ProposeTypedAsync(TCommand command, string? commandId, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(command);
        var machine = (RaftStateMachine<TCommand, TResult>)StateMachine;
        byte[] result = await ProposeOnceAsync(machine.EncodeCommand(command), commandId, isTyped: true, cancellationToken);
        return machine.DecodeResult(result);
    }
}
