// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Rpc.Internal;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;

namespace Swarm.Jobs.Tests;

/// <summary>Tests commands that are resent because their responses were lost.</summary>
public sealed class HostSessionTests : IDisposable
{
    private const int Sender = 3;
    private readonly ClaimWorld _world = new();
    private ulong _lastCall;

    public enum Fault
    {
        Reset,
        Election,
        LeaseLoss,
    }

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(Fault.Reset)]
    [InlineData(Fault.Election)]
    [InlineData(Fault.LeaseLoss)]
    public void Enqueue_JobIsDeletedBeforeTheResend_StoresItOnce(Fault fault)
    {
        StartWithSender();
        Task<EnqueueResult> call = BeginWithoutResponse(static c => c.Jobs.EnqueueAsync(new Mail("a")));
        Assert.Equal(1, _world.Starts("a"));
        Assert.Empty(_world.Claims("job/mail"));
        if (fault == Fault.Election)
        {
            _world.Kill(_world.Leader);
        }
        else if (fault == Fault.LeaseLoss)
        {
            LoseLease();
        }

        Reconnect();

        Assert.Equal(EnqueueOutcome.Added, _world.Await(call).Outcome);
        _world.RunFor(15);
        Assert.Equal(1, _world.Starts("a"));
    }

    [Fact]
    public void Enqueue_WithoutANode_ResponseIsLost_RetriesAndStoresItOnce()
    {
        _world.Start(hosts: 1);
        var network = new LosesFirstResponse();

        _world.Call(0, async c =>
        {
            await using var sink = new RemoteJobSink(new SwarmClient(c.Node.Client.Invoker.Intercept(network), _world.Leader.Host.Time));
            await c.Services.GetRequiredService<JobPipeline>().CreateClient(sink).EnqueueAsync(new Mail("a"));
        });
        _world.RunFor(5);

        Assert.Equal((2, 1), (network.Calls, _world.Starts("a")));
    }

    [Fact]
    public void Resend_WithCanceledAndNewCommands_ReturnsTheOriginalResults()
    {
        StartWithSender();
        var kept = new EnqueueOptions { UniqueKey = "kept", Delay = TimeSpan.FromDays(1) };
        _world.Enqueue("kept", kept);
        using var cancellation = new CancellationTokenSource();
        Task<EnqueueResult[]> calls = BeginWithoutResponse(c =>
        {
            _ = c.Jobs.EnqueueAsync(new Mail("canceled"), cancellationToken: cancellation.Token);
            return Task.WhenAll(
                c.Jobs.EnqueueAsync(new Mail("kept"), kept),
                c.Jobs.EnqueueAsync(new Mail("added"), new() { UniqueKey = "added" })
            );
        });
        _world.Call(0, static c => c.Manager.DeleteAsync("mail:kept"));
        Task<EnqueueResult> later = _world.Begin(Sender, c =>
        {
            cancellation.Cancel();
            return c.Jobs.EnqueueAsync(new Mail("later"));
        });

        Reconnect();

        Assert.Equal([EnqueueOutcome.AlreadyExists, EnqueueOutcome.Added], _world.Await(calls).Select(static r => r.Outcome));
        _world.Await(later);
        _world.RunFor(1);
        Assert.Equal(["added", "canceled", "later"], _world.Mails.Select(static run => run.To).Order(StringComparer.Ordinal));
        Assert.Null(_world.Find("kept"));
    }

    [Theory]
    [InlineData(ClaimAction.Pause, ClaimAction.Resume, "job/mail")]
    [InlineData(ClaimAction.Cancel, ClaimAction.Retry, "job/mail")]
    [InlineData(ClaimAction.Delete, ClaimAction.Enqueue, "job/mail")]
    [InlineData(ClaimAction.AddKey, ClaimAction.Cancel, "key/tenant")]
    [InlineData(ClaimAction.PauseSchedule, ClaimAction.ResumeSchedule, "job/mail")]
    public void Resend_AfterAnotherHostUndidTheCommand_ChangesNothing(ClaimAction action, ClaimAction undo, string work)
    {
        StartWithSender();
        _world.OnMail = static run => run.WorkAsync(100);
        _world.Enqueue("a", new() { UniqueKey = "a", Delay = TimeSpan.FromDays(1) });
        _world.Call(0, static c => c.Schedules.SetAsync("a", "@yearly", new Mail("a")));
        Task<ClaimResult> call = BeginWithoutResponse(c => c.Runner.SendAsync(Create(action), default));
        _world.Call(0, c => c.Runner.SendAsync(Create(undo), default));
        _world.RunFor(0.3);
        string before = Describe();

        Reconnect();
        _world.Await(call);

        Assert.Equal(before, Describe());

        ClaimCommand Create(ClaimAction selected)
        {
            ClaimCommand add = CreateAdd("a").WithScheduleId("a").WithWork(work);
            return selected == ClaimAction.Enqueue ? add : ClaimWorld.WithAction(add, selected);
        }

        string Describe() =>
            $"{ClaimRecords.FindWork(_world.State, work)!.IsPaused} {ClaimRecords.FindSchedule(_world.State, "a")!.IsPaused} "
            + string.Join(' ', _world.Claims(work).Select(static claim => $"{claim.State} {claim.Stop}"));
    }

    [Fact]
    public void Resend_OfARetry_DoesNotRunTheFailedJobAgain()
    {
        _world.With(static job => job.Retry.MaxRetries = 0).OnMail = static _ => throw new IOException("the server is down");
        StartWithSender();
        _world.Enqueue("a");
        _world.RunFor(1);
        Task<Claim?> call = BeginWithoutResponse(static c => c.Runner.CallAsync(CreateAdd("a").WithRetry(new()), default));

        Reconnect();
        _world.Await(call);

        _world.RunFor(1);
        Assert.Equal(2, _world.Starts("a"));
    }

    [Fact]
    public void Resend_SessionHasExpired_Fails_ButUnsentCallsSucceed()
    {
        StartWithSender();
        Task<EnqueueResult> call = BeginWithoutResponse(static c => c.Jobs.EnqueueAsync(new Mail("a")));
        LoseLease();
        long expired = GetSession(Sender).Id;
        _world.Call(_world.Machines.IndexOf(_world.Leader), async c =>
        {
            await c.Node.Manager!.Writer.SubmitAsync("test", tx => ClaimRecords.RemoveSession(tx, expired));
        });
        Task<EnqueueResult> unsent = _world.Begin(Sender, static c => c.Jobs.EnqueueAsync(new Mail("b")));

        Reconnect();

        Assert.Equal(RetryProtocol.SessionExpiredReason, Assert.Throws<SwarmException>(() => _world.Await(call)).Reason);
        _world.Await(unsent);
        _world.RunFor(1);
        Assert.Equal(["a", "b"], _world.Mails.Select(static run => run.To));
    }

    [Fact]
    public void Session_ExpiresWhenItsNodeRestartsOrIsRemoved_AndIsClosedToOtherNodes()
    {
        _world.Start(hosts: 4);
        long restarted = GetSession(0).Id;
        string removed = GetSession(Sender).NodeId;
        _world.Stop(_world.Machines[Sender]);
        _world.Call(0, c => c.Node.Client.Nodes.RemoveAsync(removed, force: true));
        _world.Stop(_world.Machines[0]);
        _world.Start(_world.Machines[0]);
        _world.RunFor(10);

        Assert.Equal(3, ClaimRecords.GetAllSessions(_world.State).Count());
        Assert.Contains("expired", Assert.Throws<RpcException>(() => Write(restarted, CreateAdd("a"))).Message, StringComparison.Ordinal);
        Assert.Throws<RpcException>(() => Write(GetSession(1).Id, CreateAdd("a")));
        Assert.Equal(0, Write(GetSession(0).Id, CreateAdd("a")).Results[0].Code);
    }

    [Fact]
    public void Call_WithManyDistinctErrors_ExecutesAPrefix_AndRepeatsItsResults()
    {
        _world.Start(hosts: 1);
        ClaimCommand[] commands = [CreateAdd("a"), .. Enumerable.Range(0, 900).Select(static i => CreateAdd($"{i}").WithRetry(new()))];

        ClaimResults first = Write(GetSession(0).Id, commands);
        _world.RunFor(1);
        ClaimResults second = Write(GetSession(0).Id, commands);
        _world.RunFor(1);

        Assert.InRange(first.Results.Count, 2, commands.Length - 1);
        Assert.Equal(first, second);
        Assert.Equal(1, _world.Starts("a"));
        Assert.InRange(GetSession(0).CalculateSize(), 1, 2 * HostSessions.MaxResultBytes);
    }

    [Fact]
    public void Session_StaysSmall_AndIsNotWrittenByReadsOrDuplicates()
    {
        _world.Start(hosts: 1).Call(0, static c => c.Jobs.EnqueueManyAsync(Enumerable.Repeat(new Mail("a"), 100)));
        Assert.InRange(GetSession(0).CalculateSize(), 1, 80);
        _world.Enqueue("b");
        _world.RunFor(20);
        ulong index = _world.State.Index;

        _world.Enqueue("b");
        _world.Find("b");
        _world.RunFor(20);

        Assert.Equal(index, _world.State.Index);
    }

    [Fact]
    public void Retry_WithAnIdempotencyKey_SkipsTheWrite_AndReadsTheWholeJob()
    {
        _world.Start(hosts: 1).Enqueue("a");
        var call = new ClaimCommands { Commands = { CreateAdd("").WithPause(new()), CreateAdd("a").WithGet(new()) } };
        Metadata headers = [new Metadata.Entry(RetryProtocol.KeyHeader, "key")];
        Send();
        _world.Call(0, static c => c.Manager.ResumeKindAsync("mail"));

        Assert.Equal("a", Send().Results[1].Claim.Key);
        Assert.False(ClaimRecords.FindWork(_world.State, "job/mail")!.IsPaused);

        ClaimResults Send() =>
            _world.Call(0, c => new Api.Ext.Claims.ClaimsClient(c.Node.Client.Invoker).WriteAsync(call, headers).ResponseAsync);
    }

    private static ClaimCommand CreateAdd(string key) =>
        new()
        {
            Work = "job/mail",
            Key = key,
            Enqueue = new() { Job = new() { Arguments = ByteString.CopyFromUtf8("""{"To":"a"}""") } },
        };

    private void StartWithSender()
    {
        _world.Start().Application = static node => node.AddJobSender<Mail>();
        _world.Start(hosts: Sender + 1);
    }

    private HostSession GetSession(int host)
    {
        string processId = new Caller(_world.Machines[host].Program.Services).Runner.ProcessId;
        return ClaimRecords.GetAllSessions(_world.State).Single(session => session.ProcessId == processId);
    }

    private Task<T> BeginWithoutResponse<T>(Func<Caller, Task<T>> call)
    {
        ulong applied = GetSession(Sender).LastNumber;
        _world.Machines[..Sender].ForEach(manager => _world.Network.CutOneWay(manager.Name, _world.Machines[Sender].Name));
        Task<T> pending = _world.Begin(Sender, call);
        _world.RunFor(0.5);
        Assert.True(GetSession(Sender).LastNumber > applied);
        Assert.False(pending.IsCompleted);
        return pending;
    }

    private void LoseLease()
    {
        long session = GetSession(Sender).Id;
        _world.Network.Isolate(_world.Machines[Sender].Name);
        _world.Until(() => !ClaimRecords.GetAllLeases(_world.State).Any(lease => lease.SessionId == session && !lease.IsExpired));
    }

    private void Reconnect()
    {
        _world.ResetConnections(_world.Machines[Sender]);
        _world.Network.Heal();
    }

    private ClaimResults Write(long sessionId, params ClaimCommand[] commands)
    {
        var call = new ClaimCommands
        {
            Commands = { commands },
            Sequence = new CallSequence
            {
                Term = _world.Leader.Node.Manager!.Writer.LeadingTerm,
                Sender = "test",
                Number = ++_lastCall,
                SessionId = sessionId,
                CommandNumbers = { Enumerable.Range(1, commands.Length).Select(static number => (ulong)number) },
            },
        };
        return _world.Call(0, c =>
            new ClaimRoute(c.Node.Lifecycle.Router.Connect(0, isCritical: false)).Client.WriteAsync(call).ResponseAsync
        );
    }

    private sealed class LosesFirstResponse : Interceptor
    {
        public int Calls { get; private set; }

        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            TRequest request,
            ClientInterceptorContext<TRequest, TResponse> context,
            AsyncUnaryCallContinuation<TRequest, TResponse> continuation
        )
        {
            AsyncUnaryCall<TResponse> call = continuation(request, context);
            return ++Calls > 1 ? call : new(LoseAsync(), call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, call.Dispose);

            async Task<TResponse> LoseAsync()
            {
                await call;
                throw new RpcException(new Status(StatusCode.Unavailable, "connection reset"));
            }
        }
    }
}
