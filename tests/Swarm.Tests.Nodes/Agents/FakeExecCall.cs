// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;

namespace Swarm.Tests.Agents;

/// <summary>The fake manager's side of the stream that a node opens for an exec session.</summary>
internal sealed class FakeExecCall : IClientStreamWriter<TaskFrame>
{
    public WriteOptions? WriteOptions { get; set; }

    /// <summary>The client's requests, supplied by the test.</summary>
    internal FakeStream<TaskFrame> Requests { get; } = new();

    /// <summary>The messages sent by the node, in order.</summary>
    internal List<TaskFrame> Messages { get; } = [];

    /// <summary>The output that the client received.</summary>
    internal string Output => string.Concat(Messages.Select(static m => m.Data.ToStringUtf8()));

    internal int? ExitCode => Messages.Find(static m => m.Exit is not null)?.Exit.ExitCode;

    internal TaskStreamResult? Result => Messages.Find(static m => m.Result is not null)?.Result;

    /// <summary>Whether the client has disconnected from the manager, causing the node's writes to fail.</summary>
    internal bool IsLost { get; set; }

    public Task WriteAsync(TaskFrame message)
    {
        if (IsLost)
        {
            return Task.FromException(new RpcException(new Status(StatusCode.Cancelled, "the call has ended")));
        }

        Messages.Add(message);
        return Task.CompletedTask;
    }

    Task IAsyncStreamWriter<TaskFrame>.WriteAsync(TaskFrame message, CancellationToken cancellationToken) => WriteAsync(message);

    public Task CompleteAsync() => Task.CompletedTask;
}
