// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>Runs one job through the leader's code against a scratch store, so that it is JIT-compiled before the first real job.</summary>
internal sealed class JobWarmup(FeatureCaller caller)
{
    private const string Name = "warmup";
    private const string Work = "job/" + Name;
    private const uint DurationMs = 6_000;

    private readonly ManagerStatusList _managers = new();

    public FeatureWarmup Create() =>
        new() { Controllers = { () => new ClaimController(_managers) }, Commands = { CreateLease, Enqueue, Deliver, Complete } };

    private void CreateLease(IStoreTransaction tx)
    {
        var offer = new WorkOffer
        {
            Work = Work,
            Queue = Name,
            Concurrency = 1,
        };
        var lease = new HostLease { DurationMs = DurationMs, Offers = { offer } };
        var request = new RenewLeaseRequest { LeaseId = Name, Create = lease };
        LeaseWrites.Validate(request);
        LeaseWrites.Create(tx, RenewLeaseRequest.Parser.ParseFrom(request.ToByteArray()), caller);
    }

    private void Enqueue(IStoreTransaction tx) =>
        Send(tx, number: 1, new ClaimCommand { Enqueue = new() { Job = new() { KeepMs = DurationMs } } });

    private void Deliver(IStoreTransaction tx)
    {
        var streams = new ClaimStreamsMachine();
        streams.StartLeading(tx, tx.Now.ToDateTimeOffset());
        streams.Open(number: 1, Name, caller.NodeId);
    }

    private void Complete(IStoreTransaction tx)
    {
        Claim job = ClaimRecords.FindClaim(tx, ClaimIds.Of(Work, Name))!;
        Send(tx, number: 2, new ClaimCommand { FencingToken = job.FencingToken, Succeeded = new() });
    }

    private void Send(IStoreTransaction tx, ulong number, ClaimCommand command)
    {
        command.Work = Work;
        command.Key = Name;
        var sequence = new CallSequence { SessionId = ClaimRecords.FindLease(tx, Name)!.SessionId, CommandNumbers = { number } };
        var call = new ClaimCommands { Commands = { command }, Sequence = sequence };
        ClaimTransaction.Run(tx, claims =>
        {
            ClaimResult result = HostSessions.Execute(claims, new(claims, caller, _managers), call, caller.NodeId).Results[0];
            if (result.Code != 0)
            {
                throw new InvalidOperationException(result.Error);
            }
        });
    }
}
