// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft.Internal;

/// <summary>Exposes the serializer of a <see cref="RaftStateMachine{TCommand, TResult}"/>. Thread-safe.</summary>
/// <remarks>Intended for use by other Swarm packages only.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TypedCommands
{
    /// <summary>Serializes a command for a caller that expects the given result type.</summary>
    /// <exception cref="ArgumentException">A type does not match, or the command does not survive a round trip.</exception>
    public static byte[] Encode<TResult>(IRaftStateMachine machine, object command)
    {
        ArgumentNullException.ThrowIfNull(command);
        return AsTyped(machine).EncodeCommand(command, typeof(TResult));
    }

    /// <summary>Deserializes the result of an applied command.</summary>
    /// <exception cref="InvalidOperationException">The result does not survive a round trip.</exception>
    public static TResult Decode<TResult>(IRaftStateMachine machine, byte[] result) => (TResult)AsTyped(machine).DecodeResult(result)!;

    private static ITypedStateMachine AsTyped(IRaftStateMachine machine) =>
        machine as ITypedStateMachine
        ?? throw new ArgumentException($"{machine.GetType()} accepts only bytes. Derive it from RaftStateMachine<TCommand, TResult>.");
}
