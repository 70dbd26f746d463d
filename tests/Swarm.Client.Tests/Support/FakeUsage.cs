// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;

namespace Swarm.Tests.Clients;

/// <summary>A fake service that sends a fixed resource usage report and then keeps the stream open.</summary>
internal sealed class FakeUsage(UsageReport report) : Usage.UsageBase
{
    public ReadUsageRequest? LastRequest { get; private set; }

    public override async Task Read(ReadUsageRequest request, IServerStreamWriter<UsageReport> responseStream, ServerCallContext context)
    {
        LastRequest = request;
        await responseStream.WriteAsync(report);
        await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, context.CancellationToken);
    }
}
