// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting;

/// <summary>Serializes the commands and results of a typed state machine. Thread-safe.</summary>
internal interface ITypedStateMachine
{
    /// <summary>Serializes a command for a caller that expects the given result type.</summary>
    /// <exception cref="ArgumentException">A type does not match, or the command does not survive a round trip.</exception>
    byte[] EncodeCommand(object command, Type resultType);

    /// <summary>Deserializes the result of an applied command.</summary>
    /// <exception cref="InvalidOperationException">The result does not survive a round trip.</exception>
    object? DecodeResult(byte[] result);
}
