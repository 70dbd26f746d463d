// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Hosting.Tests.Reconcilers;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Store;

namespace Swarm.Hosting.Tests;

public sealed class FeatureApiTests
{
    private const string Bare = "bare";
    private const string Other = "other";
    private const string Handover = "Transferring leadership to node";

    [Fact]
    public void Methods_OnEveryRoute_AdmitOnlyDeclaredRoles()
    {
        using NoteWorld world = new NoteWorld().With("leader").With("follower").With(Bare, NodeRole.Worker);
        List<SimulatedMachine> managers = world.Machines.GetRange(0, 2);
        CallInvoker[] allowed = [.. world.Machines.Select(static m => m.Node.Client.Invoker), .. managers.Select(m => world.Connect(m))];

        foreach ((int i, CallInvoker caller) in allowed.Index())
        {
            world.Add($"note-{i}", caller);
            Assert.NotNull(world.State.Get<Resource>($"note-{i}")!.Payload);
            Fails(StatusCode.PermissionDenied, "Undeclared", () =>
                world.Call(() => caller.AsyncUnaryCall(NoteFeature.Undeclared, null, default, "x"))
            );
        }

        foreach (CallInvoker reader in managers.Select(m => world.Connect(m, isReadOnly: true)))
        {
            Fails(StatusCode.PermissionDenied, "a read-only client", () => world.Add("x", reader));
        }
    }

    [Theory]
    [InlineData("jobs", "a", "/a.B/C", AllowedCallers.Client, "is named 'jobs'")]
    [InlineData("a", "Swarm.Ext.V1.Client", "/a.B/C", AllowedCallers.Client, "taken")]
    [InlineData("a", "a", "/swarm.ext.v1.backup/Save", AllowedCallers.Client, "belongs to 'Swarm'")]
    [InlineData("a", "a", "/docker.swarmkit.v1.RaftX/C", AllowedCallers.Client, "belongs to 'Swarm'")]
    [InlineData("a", "a", "/swarm.ext.v1.Claims/Renew", AllowedCallers.Client, "belongs to 'jobs'")]
    [InlineData("a", "a", "C", AllowedCallers.Client, "/package.Service/Method")]
    [InlineData("a", "a", "/a.B/C", AllowedCallers.Anyone, "authenticated")]
    public void AddFeature_InvalidDeclaration_IsRejected(string name, string kind, string method, AllowedCallers callers, string problem)
    {
        var options = new SwarmManagerOptions();
        options.AddFeature(new JobsFeature());

        var error = Assert.Throws<ArgumentException>(() => options.AddFeature(new Declared(name, kind, method, callers)));

        Assert.Contains(problem, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void WriteOnce_RetriedOnANewLeader_ReturnsTheFirstResult()
    {
        using NoteWorld world = new NoteWorld().With("first").With("second");
        Assert.Equal("a", Add("a", "one"));

        world.HandOver(world.Machines[1]);

        Assert.Equal("a", Add("b", "one"));
        Assert.Null(world.State.Get<Resource>("b"));
        Assert.Equal("b", Add("b", "two"));

        string Add(string name, string key)
        {
            var options = new CallOptions(new Metadata { { "swarm-idempotency-key", key } });
            return world.Call(() => world.Leader.Node.Client.Invoker.AsyncUnaryCall(NoteFeature.Add, null, options, name));
        }
    }

    [Fact]
    public void FeatureCaller_ForwardedCall_IsTheOriginalCaller()
    {
        using NoteWorld world = new NoteWorld().With("leader").With("follower");

        world.Add("note", world.Connect(world.Machines[1]));

        FeatureCaller caller = world.Leader.Node.Manager!.FindFeature<NoteFeature>()!.LastCaller!;
        Assert.Equal((CallerRole.Client, false), (caller.Role, caller.IsLocal));
        Assert.NotEmpty(caller.NodeId);
        Assert.Null(world.State.Get<Api.Objects.Node>(caller.NodeId));
    }

    [Fact]
    public void Writes_OutsideTheFeaturesKinds_FollowTheApiRules()
    {
        using NoteWorld world = new NoteWorld().With("leader");
        world.Connect(world.Leader);
        Resource client = world.State.ResourcesByKind(ClientRecords.Kind).Single();
        var forged = new Annotations { Name = "forged", Labels = { [ReservedKinds.OwnerLabel] = "other" } };
        Action<IStoreTransaction>[] writes =
        [
            tx => tx.Remove<Resource>(client.Id),
            tx => tx.Update(client.WithPayload(null)),
            tx => tx.Update(client.WithKind(NoteFeature.Kind)),
            tx => tx.Create(NoteFeature.Create(tx.Ids.NewId(), ClientRecords.Kind)),
            tx => tx.Create(new Service { Id = tx.Ids.NewId(), Spec = new() }),
            tx => tx.Create(new Extension { Id = tx.Ids.NewId(), Annotations = forged }),
        ];

        Assert.All(writes, write => Assert.Throws<SwarmException>(() => world.Await(world.Context.SubmitAsync("test", write))));
        Fails(StatusCode.FailedPrecondition, "forged", () =>
            world.Call(() => world.ControlApi.CreateExtensionAsync(new() { Annotations = forged }))
        );
    }

    [Fact]
    public void OwnResource_ModifiedAfterAWriteOrRead_IsUnchangedInTheStore()
    {
        using NoteWorld world = new NoteWorld().With("leader");

        world.Await(world.Context.SubmitAsync("test", static tx =>
            {
                Resource note = NoteFeature.Create("note");
                tx.Create(note);
                note.Annotations.Labels["written"] = "yes";
                tx.Get<Resource>("note")!.Annotations.Labels["read"] = "yes";
            }));

        Assert.Empty(world.State.Get<Resource>("note")!.Annotations.Labels);
    }

    [Fact]
    public void Bugs_AreNamedInHealth_AndDoNotEndTheTerm()
    {
        using NoteWorld world = new NoteWorld().With("leader");
        ulong term = world.Context.LeadingTerm;

        Fails(StatusCode.Internal, "feature 'notes'", () => world.Add("handler-bug"));
        AssertDegraded(world.Leader, "feature 'notes': /test.Notes/Add failed");
        world.RunFor(61);
        world.Context.SetProblem("out of ink");
        AssertDegraded(world.Leader, "feature 'notes': out of ink");
        world.Context.SetProblem(null);
        world.Add("controller-bug");
        AssertDegraded(world.Leader, "controller 'filler' of feature 'notes'");
        world.Await(world.Context.SubmitAsync("test", static tx => tx.Remove<Resource>("controller-bug")));

        // A controller's problem is reported until the controller has been quiet for a minute.
        world.RunFor(65);

        Assert.Empty(world.Leader.Node.Manager!.ExtensionProblems);
        Assert.Equal(term, world.Context.LeadingTerm);
    }

    [Fact]
    public void Leader_LacksAFeatureThatNothingHasUsedYet_HandsOverOnce()
    {
        using NoteWorld world = new NoteWorld().With(Bare).With($"{Bare}-2");
        SimulatedMachine full = world.With("full").Machines[2];

        Assert.InRange(world.Until(() => world.FindLeader() == full), 0, 5);
        world.Add("note");
        world.RunFor(130);

        Assert.Same(full, world.Leader);
        Assert.Equal(1, world.Logged(Handover));
    }

    [Fact]
    public void Leader_AFollowerRestartsWithAFeature_HandsOver_AndLeadsAgainWhileThatOneIsDown()
    {
        using NoteWorld world = new NoteWorld().With(Bare).With($"{Bare}-2").With($"{Bare}-3");
        SimulatedMachine upgraded = world.Machines[2];
        world.Kill(upgraded);
        world.Upgraded = upgraded;
        world.Start(upgraded);

        Assert.InRange(world.Until(() => world.FindLeader() == upgraded), 0, 10);
        world.Kill(upgraded);
        world.RunFor(130);

        Assert.NotNull(world.FindLeader());
        Assert.Equal(1, world.Logged(Handover));
    }

    [Fact]
    public void Leadership_MovesToAManagerWithoutTheFeatureAndBack_LosesNothing()
    {
        using NoteWorld world = new NoteWorld().With("full").With(Other);
        SimulatedMachine full = world.Machines[0];
        SimulatedMachine bare = world.Machines[1];
        Assert.Empty(bare.Node.Manager!.ExtensionProblems);
        world.Add("note");
        world.Add("draft");
        world.RunFor(2);
        Resource note = world.State.Get<Resource>("note")!;
        AssertDegraded(bare, "is missing feature 'notes'");

        world.HandOver(bare);
        world.RunFor(1);

        AssertDegraded(bare, "is missing feature 'notes'");
        Assert.Equal(1, world.Logged("leading without a feature"));
        Fails(StatusCode.Unimplemented, "Add its feature to every manager", () => world.Add("x", full.Node.Client.Invoker));
        Fails(StatusCode.Unimplemented, "/test.Notes/Add", () => world.Add("x"));
        IsReserved(() =>
            world.ControlApi.CreateResourceAsync(
                new()
                {
                    Kind = "TEST.note",
                    Annotations = new() { Name = "x" },
                }
            )
        );
        IsReserved(() => world.ControlApi.UpdateResourceAsync(new() { ResourceId = "note", ResourceVersion = note.Meta.Version }));
        IsReserved(() => world.ControlApi.RemoveResourceAsync(new() { ResourceId = "note" }));
        var reader = new Control.ControlClient(world.Connect(bare, isReadOnly: true));
        Assert.Null(world.Call(() => reader.GetResourceAsync(new() { ResourceId = "note" })).Resource.Payload);
        Assert.NotNull(world.Call(() => reader.GetResourceAsync(new() { ResourceId = "draft" })).Resource.Payload);

        world.HandOver(full);
        world.Add("later");

        Assert.Equal(note, world.State.Get<Resource>("note"));
        Assert.NotNull(world.State.Get<Resource>("later")!.Payload);

        void IsReserved<T>(Func<AsyncUnaryCall<T>> call) =>
            Fails(StatusCode.FailedPrecondition, "are maintained by the managers", () => world.Call(call));
    }

    [Fact]
    public void Backup_TakenWithoutTheFeature_IsRestoredOnlyWithIt()
    {
        using NoteWorld source = new NoteWorld().With("full").With(Other);
        source.Add("note");
        source.Add("draft");
        source.Add("temporary");
        source.HandOver(source.Machines[1]);
        List<Api.Ext.BackupPart> backup = source.Await(
            source.Caller.RunAsync(() => TenantSampleTests.SaveAsync(source.Leader.Node.Client))
        );
        using NoteWorld target = new NoteWorld(seed: 2).With(Other).With("full");

        Fails(StatusCode.FailedPrecondition, "feature 'notes'", Restore);
        Assert.False(target.Leader.Node.Manager!.IsRestored);
        target.HandOver(target.Machines[1]);
        Restore();
        target.RunFor(2);

        Assert.Equal("note", Assert.Single(target.State.ResourcesByKind(NoteFeature.Kind)).Id);
        Assert.False(target.State.Get<Resource>("note")!.Annotations.Labels.ContainsKey("scribble"));
        Assert.Null(target.State.GetByName<Extension>(NoteFeature.DraftKind));
        AssertDegraded(target.Machines[0], "is missing feature 'notes'");

        void Restore() => target.Await(target.Caller.RunAsync(() => TenantSampleTests.RestoreAsync(target.Leader.Node.Client, backup)));
    }

    [Fact]
    public void Transaction_AsyncLambda_IsRejectedBeforeItRuns()
    {
        using NoteWorld world = new NoteWorld().With("leader");

        Exception error = Assert.ThrowsAny<Exception>(() => world.Await(world.Context.SubmitAsync("test", WriteLater)));

        Assert.Contains("must be synchronous", error.Message, StringComparison.Ordinal);
        world.Add("note");
        Assert.Null(world.State.Get<Resource>("early"));

        static async void WriteLater(IStoreTransaction tx)
        {
            tx.Create(NoteFeature.Create("early"));
            await Task.Yield();
            tx.Create(NoteFeature.Create("late"));
        }
    }

    [Theory]
    [InlineData("backup-bug")]
    [InlineData("backup-blank")]
    public void Backup_RuleIsBroken_FailsAndNamesTheFeature(string name)
    {
        using NoteWorld world = new NoteWorld().With("leader");
        world.Add(name);

        Fails(StatusCode.Internal, "feature 'notes' failed in ToBackup", () =>
            world.Await(world.Caller.RunAsync(() => TenantSampleTests.SaveAsync(world.Leader.Node.Client)))
        );

        AssertDegraded(world.Leader, "feature 'notes': ToBackup failed");
    }

    [Theory]
    [InlineData("order-bug", "GetRestoreOrder")]
    [InlineData("merge-bug", "Merge")]
    [InlineData("merge-null", "Merge")]
    [InlineData("merge-write-bug", "Merge")]
    [InlineData("restored-bug", "OnRestored")]
    public void Restore_RuleIsBroken_FailsAndNamesTheFeature(string name, string hook)
    {
        using NoteWorld source = new NoteWorld().With("leader");
        source.Add(name);
        List<Api.Ext.BackupPart> backup = source.Await(
            source.Caller.RunAsync(() => TenantSampleTests.SaveAsync(source.Leader.Node.Client))
        );
        using NoteWorld target = new NoteWorld(seed: 2).With("leader");
        target.Add(name);

        Fails(StatusCode.Internal, $"feature 'notes' failed in {hook}", () =>
            target.Await(target.Caller.RunAsync(() => TenantSampleTests.RestoreAsync(target.Leader.Node.Client, backup)))
        );

        Assert.False(target.Leader.Node.Manager!.IsRestored);
        AssertDegraded(target.Leader, $"feature 'notes': {hook} failed");
    }

    [Fact]
    public void CommonMistakes_AreExplained()
    {
        using NoteWorld world = new NoteWorld().With("leader");

        Assert.Contains("declares no roles for /test.Notes/Undeclared", world.History, StringComparison.Ordinal);
        Fails(StatusCode.Internal, "feature 'notes'", () => world.Add("null-response"));
        Assert.Contains("AddKind", Submit(static tx => tx.Create(NoteFeature.Create("x", "test.typo"))).Message, StringComparison.Ordinal);
        Assert.Equal(SwarmErrorCode.NotFound, Submit(static _ => throw new RpcException(new Status(StatusCode.NotFound, "gone"))).Code);
        Assert.Equal(
            "FormatException: outer (IOException: disk full)",
            ExtensionFaults.Describe(new FormatException("outer", new IOException("disk full")))
        );

        SwarmException Submit(Action<IStoreTransaction> write) =>
            Assert.Throws<SwarmException>(() => world.Await(world.Context.SubmitAsync("test", write)));
    }

    private static void Fails(StatusCode code, string message, Action call)
    {
        RpcException error = Assert.ThrowsAny<RpcException>(call);
        Assert.Contains(message, error.Status.Detail, StringComparison.Ordinal);
        Assert.Equal(code, error.StatusCode);
    }

    private static void AssertDegraded(SimulatedMachine machine, string problem)
    {
        Assert.Contains(problem, machine.Health.Description, StringComparison.Ordinal);
        Assert.Equal(HealthStatus.Degraded, machine.Health.Status);
    }

    private sealed class Declared(string name, string kind, string method, AllowedCallers callers) : ManagerFeature
    {
        public override string Name => name;

        public override void Configure(FeatureBuilder builder)
        {
            builder.AddKind(kind);
            builder.AddMethod(method, new MethodPolicy(callers));
        }
    }

    private sealed class OtherFeature : ManagerFeature
    {
        public override string Name => Other;

        public override void Configure(FeatureBuilder builder) => builder.AddKind("test.other");
    }

    // Every machine has the feature, except those named Bare or Other. The latter has a different one, so it does not hand over.
    private sealed class NoteWorld(ulong seed = 1) : SimulatedWorld<SimulatedMachine>(seed, keepsLogs: true)
    {
        private int _clients;

        /// <summary>Gets or sets a machine that has the feature at its next start, despite its name.</summary>
        public SimulatedMachine? Upgraded { get; set; }

        public SimulatedMachine Leader => FindLeader()!;

        public StoreView State => Leader.Node.Manager!.Writer.Committed;

        public FeatureContext Context => Leader.Node.Manager!.FindFeature<NoteFeature>()!.Context;

        public Control.ControlClient ControlApi => new(Leader.Node.Client.Invoker);

        public Mailbox Caller => Leader.Host.Create("caller");

        public NoteWorld With(string name, NodeRole role = NodeRole.Manager)
        {
            var machine = new SimulatedMachine(name, Machines.Count + 1);
            Start(machine, Machines.Count == 0 ? null : Join(Leader.Node, Leader.Endpoint, role));
            Machines.Add(machine);
            Await(machine.Started);
            RunFor(2);
            return this;
        }

        public T Call<T>(Func<AsyncUnaryCall<T>> call) => Await(Caller.RunAsync(() => call().ResponseAsync));

        public void Add(string name, CallInvoker? caller = null) =>
            Call(() => (caller ?? Leader.Node.Client.Invoker).AsyncUnaryCall(NoteFeature.Add, null, default, name));

        public void HandOver(SimulatedMachine next)
        {
            Await(Caller.RunAsync(() => Leader.Node.Manager!.Membership.TransferLeadershipAsync()));
            Until(() => FindLeader() == next);
            RunFor(2);
        }

        public CallInvoker Connect(SimulatedMachine manager, bool isReadOnly = false)
        {
            string name = $"client-{++_clients}";
            CertificateKeyPair key = Issuer.CreateRequest();
            var request = new Api.Ext.CreateClientRequest
            {
                Name = name,
                ReadOnly = isReadOnly,
                Csr = key.CertificatePem,
            };
            Api.Ext.CreateClientResponse created = Call(() =>
                new Api.Ext.Clients.ClientsClient(Leader.Node.Client.Invoker).CreateAsync(request)
            );
            var credentials = ClientCredentials.Create(
                Issuer,
                new CertificateKeyPair(created.Certificate, key.KeyPem),
                created.RootCertificate
            );
            IRpcConnector connector = AddExternalHost(name, Loop.AddHost(name).Create("client"))
                .CreateConnector(RpcTrust.Client(credentials));
            return connector.Connect(manager.Endpoint, SwarmRoleNames.Manager).Invoker;
        }

        protected override void Configure(ISwarmBuilder node, SimulatedMachine machine)
        {
            base.Configure(node, machine);
            node.UseInProcessExecutor(static _ => { });
            if (machine.Name == Other)
            {
                node.AddManagerFeature<OtherFeature>();
            }
            else if (machine == Upgraded || !machine.Name.StartsWith(Bare, StringComparison.Ordinal))
            {
                node.AddManagerFeature<NoteFeature>();
            }
        }
    }
}
