// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;

namespace Swarm.Jobs.Tests;

/// <summary>Tests which commands and stored records the leader accepts.</summary>
public sealed class ClaimFormatTests : IDisposable
{
    private const string Queue = "job/mail";
    private static readonly ClaimCommand Target = new()
    {
        Work = Queue,
        Key = "a",
        ScheduleId = "a",
    };

    private readonly ClaimWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Command_MissingMismatchedOrOversizedBody_IsRejectedWithoutAWrite()
    {
        _world.Start(hosts: 1).RunFor(20);
        ulong index = _world.State.Index;
        string text = new('x', ClaimLimits.MaxArgumentBytes + 1);
        ByteString data = ByteString.CopyFromUtf8(text);

        Rejects(Target, "incompatible version");
        Rejects(Target.WithEnqueue(new()), "has no job");
        Rejects(
            Target.WithSetSchedule(
                new()
                {
                    Rule = new() { Expression = "@daily", TimeZone = "UTC" },
                }
            ),
            "has no job"
        );
        Rejects(Target.WithAddKey(new()), "does not support the AddKey action");
        Rejects(Target.WithAcquireLock(new() { Name = "a" }), "does not support the AcquireLock action");
        Rejects(Target.WithWork("key/tenant").WithEnqueue(new() { Job = new() }), "does not support the Enqueue action");
        Rejects(Target.WithWork(ClaimIds.Locks).WithAcquireLock(new()), "lock name");
        Rejects(Target.WithWork(ClaimIds.Locks).WithAcquireLock(new() { Name = "a" }), "must start with its lease");
        Rejects(Target.WithEnqueue(new() { Job = new() { Arguments = data } }), "too large");
        Rejects(Target.WithEnqueue(new() { Job = new() { Group = text } }), "too long");
        Rejects(Target.WithCheckpoint(new() { Data = data }), "too large");
        Rejects(Target.WithSucceeded(new() { Result = data }), "too large");
        Rejects(Target.WithFailed(new() { Error = text }), "too large");
        Rejects(Target.WithUnreadable(new() { StackTrace = text }), "too large");
        Rejects(Target.WithProgress(new() { Text = text }), "too long");
        Rejects(Target.WithReleased(new() { DelayMs = -1 }), "negative");
        Rejects(Target.WithRetry(new() { KeepMs = -1 }), "negative");

        Assert.Equal(index, _world.State.Index);

        void Rejects(ClaimCommand command, string words)
        {
            SwarmException error = Assert.Throws<SwarmException>(() => _world.Send(0, command));
            Assert.Equal(SwarmErrorCode.InvalidArgument, error.Code);
            Assert.Contains(words, error.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Command_AnyActionOnAnyKindOfClaim_SucceedsOrIsRejected()
    {
        string node = _world.Start(hosts: 1).Leader.Node.NodeId;
        Claim[] kinds =
        [
            new() { Work = Queue, Job = new() },
            new() { Work = "key/tenant", Keyed = new() },
            new() { Work = "leader/report", Keyed = new() },
            new()
            {
                Work = ClaimIds.Locks,
                Lock = new() { Name = "a" },
            },
        ];

        // No host acts on this lease, so only the commands change its claims.
        Write(tx =>
            ClaimRecords.Write(
                tx,
                new HostLease
                {
                    Id = "idle",
                    NodeId = node,
                    DurationMs = 3_600_000,
                }
            )
        );
        foreach (Claim kind in kinds)
        {
            foreach (ClaimAction action in Enum.GetValues<ClaimAction>().Except([ClaimAction.None]))
            {
                Claim held = kind.WithKey($"{action}").WithState(Claim.Types.State.Running).WithLeaseId("idle").WithNodeId(node);
                Write(tx => ClaimRecords.Write(tx, held));

                Exception? error = Record.Exception(() => _world.Send(0, action, held));

                Assert.True(
                    error
                        is null
                            or SwarmException
                            {
                                Code: SwarmErrorCode.InvalidArgument or SwarmErrorCode.FailedPrecondition or SwarmErrorCode.NotFound
                            },
                    $"{action} on {kind.Work}: {error}"
                );
            }
        }
    }

    [Fact]
    public void Enqueue_UnknownFields_AreNotStored()
    {
        _world.OnMail = static run => run.WorkAsync(60);
        _world.Start(hosts: 1).Enqueue("a");
        _world.RunFor(1);
        byte[] unknownField = [0xf8, 0x7f, 1]; // Field 2047.

        _world.Send(
            0,
            Target.WithEnqueue(new() { Job = JobSpec.Parser.ParseFrom(unknownField), UniqueUntil = ClaimCommand.Types.Uniqueness.Started })
        );

        Assert.Equal(0, _world.Claims(Queue)[0].Job.Next.CalculateSize());
    }

    [Fact]
    public void RemoveData_ClearsEveryPayloadField()
    {
        ByteString data = ByteString.CopyFromUtf8("secret");
        var job = new JobRecord
        {
            Arguments = data,
            Headers = data,
            Checkpoint = data,
            Result = data,
            Next = new() { Arguments = data },
        };

        Assert.Equal(new JobRecord(), ClaimExplanation.RemoveData(new Claim { Job = job }).Job);
        Assert.Equal(new KeyRecord(), ClaimExplanation.RemoveData(new Claim { Keyed = new() { Checkpoint = data } }).Keyed);
        Assert.Equal(
            new JobSpec(),
            ClaimExplanation
                .RemoveData(
                    new JobSchedule
                    {
                        Job = new() { Arguments = data, Headers = data },
                    },
                    []
                )
                .Job
        );
    }

    [Fact]
    public void Lock_IsTaken_TheRequestIsBusyAndNotFailed()
    {
        string node = _world.Start(hosts: 1).Leader.Node.NodeId;
        Write(tx =>
            ClaimRecords.Write(
                tx,
                new HostLease
                {
                    Id = "idle",
                    NodeId = node,
                    DurationMs = 3_600_000,
                }
            )
        );
        var request = new ClaimCommand
        {
            Work = ClaimIds.Locks,
            AcquireLock = new() { Name = "a", OnlyIfFree = true },
        };

        _world.Send(0, request.WithKey("idle/1"));
        _world.Send(0, request.WithKey("idle/2"));

        Assert.Equal([Claim.Types.State.Running, Claim.Types.State.Busy], _world.Claims(ClaimIds.Locks).Select(static c => c.State));
        Assert.True(ClaimRecords.FindWork(_world.State, ClaimIds.Locks) is { Running: 1, Waiting: 1, Failed: 0 });
    }

    [Theory]
    [InlineData(ClaimRecords.ClaimKind)]
    [InlineData(ClaimRecords.ScheduleKind)]
    public void Record_FromAnIncompatibleVersion_FailsToLoad(string kind)
    {
        byte[] untyped = [0x0a, 8, .. "job/mail"u8];
        var resource = new Resource
        {
            Id = "old",
            Kind = kind,
            Payload = new() { Value = ByteString.CopyFrom(untyped) },
        };

        SwarmException error = Assert.Throws<SwarmException>(() => ClaimRestore.GetOrder(resource));

        Assert.StartsWith("'old' was stored by an incompatible version", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Write_ExplainedOrMismatchedClaim_Throws() =>
        Assert.All(
            [
                new Claim
                {
                    Work = Queue,
                    Job = new(),
                    Explanation = new(),
                },
                new Claim { Work = Queue, Keyed = new() },
            ],
            static claim => Assert.Throws<ArgumentException>(() => ClaimRecords.Write(tx: null!, claim))
        );

    private void Write(Action<Store.IStoreTransaction> change) =>
        _world.Await(_world.Leader.Node.Manager!.Writer.SubmitAsync("test", change));
}
