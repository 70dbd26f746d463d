// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Jobs;

namespace Swarm.Dashboard.Rows;

/// <summary>Reads the aggregates and details that <see cref="IJobManager"/> does not expose. Thread-safe.</summary>
internal static class HistoryCalls
{
    public static Task<T> ReadHistoryAsync<T>(
        this SwarmClient client,
        Func<JobHistory.JobHistoryClient, CallOptions, AsyncUnaryCall<T>> read,
        CancellationToken cancellationToken
    ) => JobConnection.Create(client).ReadAsync((invoker, call) => read(new JobHistory.JobHistoryClient(invoker), call), cancellationToken);

    public static async Task<IReadOnlyList<JobSchedule>> ReadSchedulesAsync(
        this SwarmClient client,
        string prefix,
        string after,
        uint limit,
        CancellationToken cancellationToken
    )
    {
        var request = new ListSchedulesRequest
        {
            Prefix = prefix,
            After = after,
            Limit = limit,
            WithRuns = true,
        };
        ListSchedulesResponse response = await JobConnection
            .Create(client)
            .ReadAsync((invoker, call) => new Claims.ClaimsClient(invoker).ListSchedulesAsync(request, call), cancellationToken);
        return response.Schedules;
    }

    public static async Task<JobSchedule> ReadScheduleAsync(this SwarmClient client, string id, CancellationToken cancellationToken) =>
        await client.ReadSchedulesAsync(id, after: "", limit: 1, cancellationToken) is [var first] && first.Id == id
            ? first
            : throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"schedule '{UntrustedText.Sanitize(id)}' does not exist. IDs are case-sensitive"
            );
}
