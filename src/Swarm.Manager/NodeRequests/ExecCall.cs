// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>The states of a program that a client wants to run in a task.</summary>
internal enum ExecState
{
    /// <summary>The node has not received the request.</summary>
    Pending,

    /// <summary>The request was sent to the node. The node may have started the program.</summary>
    Requested,

    /// <summary>The node has connected the program with the client.</summary>
    Connected,
}

/// <summary>A program that a client wants to run in a task, or a request of a client for the images of a node.</summary>
internal sealed class ExecCall(string id, string nodeId)
{
    /// <summary>The id of this call.</summary>
    public string Id => id;

    /// <summary>The id of the node that executes the request.</summary>
    public string NodeId => nodeId;

    /// <summary>True for a request for images. False for a program.</summary>
    public bool IsForImages { get; init; }

    /// <summary>The state.</summary>
    public ExecState State { get; set; }
}

/// <summary>End the call of the client that wants to start a program, or has started it. Or end a request for images on one node.</summary>
internal sealed record ExecFailure(string ExecId, SwarmException Reason) : ReactorOutput;
