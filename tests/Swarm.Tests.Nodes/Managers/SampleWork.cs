// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Jobs;
using Swarm.Store;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Tests;

/// <summary>Sample work of every kind. Its host is just a long-lived lease, so nothing ever completes on its own.</summary>
internal static class SampleWork
{
    public const string Data = "private";

    /// <summary>Adds the sample work to a single-node cluster.</summary>
    /// <returns>A client that returns a fixed schedule status for the "report" job.</returns>
    public static async Task<SwarmClient> AddAsync(Testing.TestCluster cluster)
    {
        string node = cluster.State.All<Node>().Single().Id;
        await cluster.Writer.SubmitAsync("test", tx => Write(tx, node), TestContext.Current.CancellationToken);
        await Eventually.TrueAsync("four claims have a holder", async () =>
            (await cluster.Client.Work.ListAsync()).Sum(static w => w.Running) == 4
        );
        return new SwarmClient(cluster.Client.Invoker.Intercept(new FixedSchedule()));
    }

    private static void Write(IStoreTransaction tx, string node)
    {
        var lease = new HostLease
        {
            Id = "l1",
            NodeId = node,
            DurationMs = 3_600_000,
        };
        foreach (string work in (string[])["job/mail", "key/tenant", "leader/billing", "lock/"])
        {
            lease.Offers.Add(new WorkOffer { Work = work, Concurrency = 1 });
            ClaimRecords.Write(tx, new WorkStatus { Work = work });
        }

        ClaimRecords.Write(tx, lease);
        ClaimRecords.Write(tx, new WorkStatus { Work = "job/report" });
        var report = new JobSchedule
        {
            Id = "report",
            IsDeclared = true,
            Rule = new() { Expression = "0 0 29 2 *", TimeZone = "UTC" },
            Work = "job/report",
            Job = new() { KeepMs = 3_600_000 },
            Status = new(),
            ChangedMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
        };
        ClaimRecords.Write(tx, report);
        long position = 0;
        ByteString data = ByteString.CopyFromUtf8(Data);
        Add("key/tenant", "acme.com/eu", new Claim { Keyed = new() { Checkpoint = data } });
        Add(
            "lock/",
            "l1/1",
            new Claim
            {
                Lock = new() { Name = "import" },
                LeaseId = lease.Id,
                NodeId = node,
            }
        );
        for (int i = 100; i < 220; i++)
        {
            Add("job/mail", $"order-{i}", new Claim { Job = new() { Arguments = data } });
        }

        foreach (string key in (string[])["refund-1", "refund-2"])
        {
            Add(
                "job/mail",
                key,
                new Claim
                {
                    State = State.Failed,
                    Job = new() { Arguments = data },
                    Failures = 4,
                    FailedNodeId = node,
                    Error = "<b>no server</b>",
                }
            );
        }

        void Add(string work, string key, Claim claim)
        {
            position++;
            claim.Work = work;
            claim.Key = key;
            claim.Position = position;
            claim.SinceMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            ClaimRecords.Write(tx, claim);
        }
    }

    // Stubs the schedule status, which would otherwise depend on when the test runs.
    private sealed class FixedSchedule : Interceptor
    {
        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            TRequest request,
            ClientInterceptorContext<TRequest, TResponse> context,
            AsyncUnaryCallContinuation<TRequest, TResponse> continuation
        )
        {
            AsyncUnaryCall<TResponse> call = continuation(request, context);
            return new(ReadAsync(call), call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, call.Dispose);
        }

        private static async Task<T> ReadAsync<T>(AsyncUnaryCall<T> call)
        {
            T response = await call;
            if (response is ListWorkResponse list)
            {
                list.Work.Single(static w => w.Work == "job/report").Schedule = new ScheduleStatus
                {
                    Rule = "@daily",
                    Next = DateTimeOffset.UtcNow.AddHours(3).ToTimestamp(),
                    History =
                    {
                        new ScheduleOccurrence
                        {
                            Outcome = ScheduleOccurrence.Types.Outcome.Missed,
                            Times = new() { First = new Timestamp() },
                        },
                    },
                };
            }

            return response;
        }
    }
}
