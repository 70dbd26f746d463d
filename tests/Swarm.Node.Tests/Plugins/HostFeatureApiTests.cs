// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Client;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Runtime;

namespace Swarm.Hosting.Tests;

public sealed class HostFeatureApiTests
{
    [Fact]
    public void Checks_Throw_HealthNamesTheFeatureUntilItRecovers()
    {
        using var world = new FeatureWorld();
        SimulatedMachine machine = world.StartNode();

        world.Feature.FailsIn = "check";

        Assert.Equal(HealthStatus.Degraded, machine.Health.Status);
        Assert.Contains("host feature Faulty threw", machine.Health.Description, StringComparison.Ordinal);
        Assert.Contains("host feature Faulty threw", machine.Node.FindFeatureStartProblem(), StringComparison.Ordinal);
        Assert.Equal(1, world.Logged("host feature Faulty failed"));

        world.Feature.FailsIn = null;

        Assert.Empty(machine.Node.Status.FeatureProblems);
        Assert.Null(machine.Node.FindFeatureStartProblem());
    }

    [Theory]
    [InlineData("begin")]
    [InlineData("drain")]
    [InlineData("stop")]
    public void ShutdownHook_Throws_NodeStopsBeforeTheErrorIsRethrown(string hook)
    {
        using var world = new FeatureWorld();
        SimulatedMachine machine = world.StartNode();
        world.Feature.FailsIn = hook;

        Assert.Throws<FormatException>(() => world.Await(world.BeginStop(machine)));

        Assert.Equal(["begin", "drain", "stop"], world.Feature.Calls.Where(static call => call != "check"));
        Assert.Equal(SwarmNodePhase.Stopped, machine.Node.Status.Phase);
    }

    [Fact]
    public void State_IsValidated_AndSurvivesACrash()
    {
        using var world = new FeatureWorld();
        SimulatedMachine machine = world.StartNode();
        world.Context.SaveState("a", ["1", "2"]);
        Assert.Throws<ArgumentException>(() => world.Context.SaveState("a/../managers", []));
        Assert.Throws<ArgumentException>(() => world.Context.SaveState("a", ["1\n2"]));
        Assert.Throws<ArgumentException>(() => world.Context.SaveState("a", [new string('x', 65_536)]));

        world.Kill(machine);
        world.Start(machine);

        Assert.Equal(["1", "2"], world.Context.LoadState("a"));
        Assert.Empty(world.Context.LoadState("b"));
    }

    [Theory]
    [InlineData("Add", true, 2)]
    [InlineData("Add", false, 1)]
    [InlineData("GetNextNumber", false, 1)]
    [InlineData("ListForSale", false, 1)]
    public void Write_IsInterrupted_IsRetriedOnlyIfAllowed(string name, bool allowsRetries, int attempts)
    {
        using var world = new FeatureWorld();
        SimulatedMachine machine = world.StartNode();
        Mailbox caller = machine.Host.Create("caller");
        var server = new InterruptsOnce();
        CallInvoker invoker = new SwarmClient(machine.Node.Client.Invoker.Intercept(server), caller.Time).Invoker;
        CallOptions options = allowsRetries ? SwarmClient.AllowRetries(default) : default;
        Marshaller<string> text = NoteFeature.Add.RequestMarshaller;
        var method = new Method<string, string>(MethodType.Unary, "test.Notes", name, text, text);

        Assert.ThrowsAny<RpcException>(() =>
            world.Await(caller.RunAsync(() => invoker.AsyncUnaryCall(method, null, options, "a").ResponseAsync))
        );

        Assert.Equal(attempts, server.Attempts);
    }

    [Fact]
    public void Read_IsInterrupted_IsRetried()
    {
        using var world = new FeatureWorld();
        SimulatedMachine machine = world.StartNode();
        Mailbox caller = machine.Host.Create("caller");
        var server = new InterruptsOnce();
        CallInvoker invoker = new SwarmClient(machine.Node.Client.Invoker.Intercept(server), caller.Time).Invoker;
        CallOptions options = SwarmClient.MarkAsRead(default);

        Assert.ThrowsAny<RpcException>(() =>
            world.Await(caller.RunAsync(() => invoker.AsyncUnaryCall(NoteFeature.Add, null, options, "a").ResponseAsync))
        );

        Assert.Equal(2, server.Attempts);
    }

    [Fact]
    public void AddFeature_ForeignCriticalMethod_IsRejected() =>
        Assert.Throws<ArgumentException>(() => new SwarmManagerOptions().AddFeature(new ForeignCriticalMethod()));

    private sealed class ForeignCriticalMethod : ManagerFeature
    {
        public override string Name => "foreign";

        public override void Configure(FeatureBuilder builder) =>
            builder.AddMethod("/docker.swarmkit.v1.Control/ListTasks", new(Api.AllowedCallers.Worker) { IsCritical = true });
    }

    private sealed class InterruptsOnce : Interceptor
    {
        public int Attempts { get; private set; }

        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            TRequest request,
            ClientInterceptorContext<TRequest, TResponse> context,
            AsyncUnaryCallContinuation<TRequest, TResponse> continuation
        )
        {
            SwarmErrorCode code = ++Attempts == 1 ? SwarmErrorCode.OutcomeUnknown : SwarmErrorCode.InvalidArgument;
            RpcException error = RpcErrors.ToRpcException(new SwarmException(code, "failed"));
            return new(Task.FromException<TResponse>(error), Task.FromResult(Metadata.Empty), () => error.Status, () => [], () => { });
        }
    }

    private sealed class Faulty : HostFeature
    {
        public string? FailsIn { get; set; }

        public List<string> Calls { get; } = [];

        public override IEnumerable<string> Problems
        {
            get
            {
                Enter("check");
                yield break;
            }
        }

        public override string? FindStartProblem() => Problems.FirstOrDefault();

        public override void BeginStop() => Enter("begin");

        public override Task DrainAsync(CancellationToken cancellationToken)
        {
            Enter("drain");
            return Task.CompletedTask;
        }

        public override async Task StopAsync(CancellationToken cancellationToken)
        {
            await Task.Yield();
            Enter("stop");
        }

        private void Enter(string hook)
        {
            Calls.Add(hook);
            if (hook == FailsIn)
            {
                throw new FormatException(hook);
            }
        }
    }

    private sealed class FeatureWorld() : SimulatedWorld<SimulatedMachine>(seed: 1, keepsLogs: true)
    {
        public Faulty Feature => Machines[0].Program.Services.GetRequiredService<Faulty>();

        public HostFeatureContext Context => Machines[0].Program.Services.GetRequiredService<HostFeatureContext>();

        public SimulatedMachine StartNode()
        {
            var machine = new SimulatedMachine("node", 1);
            Start(machine);
            Machines.Add(machine);
            Await(machine.Started);
            RunFor(2);
            return machine;
        }

        protected override void Configure(ISwarmBuilder node, SimulatedMachine machine)
        {
            base.Configure(node, machine);

            // The second registration must not duplicate the calls.
            node.AddHostFeature<Faulty>().AddHostFeature<Faulty>();
        }
    }
}
