// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;

namespace Swarm.Tests.Agents;

/// <summary>The call with which a node connects a program, as a fake manager sees it.</summary>
internal sealed class FakeExecCall : IClientStreamWriter<ServeExecRequest>
{
    public WriteOptions? WriteOptions { get; set; }

    /// <summary>The requests of the client. The test writes them.</summary>
    internal FakeStream<ExecRequest> Requests { get; } = new();

    /// <summary>The messages of the node, in order.</summary>
    internal List<ServeExecRequest> Messages { get; } = [];

    /// <summary>The output that the client received.</summary>
    internal string Output => string.Concat(Messages.Select(static m => m.Response?.Output.ToStringUtf8()));

    internal int? ExitCode => Messages[^1].Response is { ResponseCase: ExecResponse.ResponseOneofCase.ExitCode } end ? end.ExitCode : null;

    /// <summary>True if the manager has lost the client. Then writes of the node fail.</summary>
    internal bool IsLost { get; set; }

    public Task WriteAsync(ServeExecRequest message)
    {
        if (IsLost)
        {
            return Task.FromException(new RpcException(new Status(StatusCode.Cancelled, "the call has ended")));
        }

        Messages.Add(message);
        return Task.CompletedTask;
    }

    Task IAsyncStreamWriter<ServeExecRequest>.WriteAsync(ServeExecRequest message, CancellationToken cancellationToken) =>
        WriteAsync(message);

    public Task CompleteAsync() => Task.CompletedTask;
}
