// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Raft.Hosting;

/// <summary>A typed state machine, for code that does not know its command and result types. Thread-safe.</summary>
internal interface ITypedStateMachine
{
    /// <summary>Serializes a command.</summary>
    /// <exception cref="ArgumentException">The command has the wrong type, or does not survive a round trip.</exception>
    byte[] EncodeCommand(object command);

    /// <summary>Deserializes the result of an applied command.</summary>
    /// <exception cref="InvalidOperationException">The result does not survive a round trip.</exception>
    object? DecodeResult(byte[] result);

    /// <summary>Creates a <see cref="RaftGroup{TCommand, TResult}"/> for this state machine.</summary>
    RaftGroup CreateGroup(string name, RaftGroupOptions options, ILogger? logger);
}
