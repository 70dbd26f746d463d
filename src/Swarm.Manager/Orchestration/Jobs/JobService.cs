// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The gRPC service with which programs request runs of jobs. Only the leader executes it. Thread-safe.</summary>
/// <param name="writer">The writer of the store.</param>
/// <param name="read">Returns the state. With several managers, the read must be linearizable.</param>
internal sealed class JobService(StoreWriter writer, Func<CancellationToken, Task<StoreView>> read) : Api.Ext.Jobs.JobsBase
{
    public override Task<RequestedRun> Start(StartJobRequest request, ServerCallContext context) =>
        writer.SubmitAsync<RequestedRun>(
            "StartJob",
            tx =>
            {
                RequestedRun run = JobRequests.Add(tx, request);
                return _ => run;
            },
            context.CancellationToken
        );

    public override async Task<RequestedRun> GetRun(GetJobRunRequest request, ServerCallContext context) =>
        JobRequests.Get(await read(context.CancellationToken), request);
}
