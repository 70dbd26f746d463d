// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;

namespace Swarm.Tests.Clients;

/// <summary>A fake log service that returns fixed lines and records the last request.</summary>
internal sealed class LogLines(params LogMessage[] lines) : Logs.LogsBase
{
    public SubscribeLogsRequest? LastRequest { get; private set; }

    /// <summary>Gets or sets an action that runs after a client has subscribed and before the lines are sent.</summary>
    public Func<System.Threading.Tasks.Task>? OnSubscribed { get; set; }

    public override async Task SubscribeLogs(
        SubscribeLogsRequest request,
        IServerStreamWriter<SubscribeLogsMessage> responseStream,
        ServerCallContext context
    )
    {
        LastRequest = request;
        if (OnSubscribed is { } meanwhile)
        {
            await meanwhile();
        }

        await responseStream.WriteAsync(new SubscribeLogsMessage { Messages = { lines } });
    }
}
