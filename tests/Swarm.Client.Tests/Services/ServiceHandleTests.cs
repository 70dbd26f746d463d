// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Client.Tests.Services;

/// <summary>Tests service handles against a real control service, over the in-memory transport.</summary>
public sealed class ServiceHandleTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Create_Builder_ReturnsAHandleThatWaitsAndUpdates()
    {
        await using TestManager manager = await TestManager.StartAsync();

        ServiceHandle web = await manager.Client.Services.CreateAsync(
            Swarm.Core.ServiceBuilder.Replicated("web").Image("nginx:alpine"),
            Cancellation
        );
        await manager.PutAsync(TestObjects.Task("a", web));

        Assert.Equal(manager.Writer.Committed.Get<Service>(web.Id), web.Service);
        Assert.Equal(ServicePhase.Converged, (await web.WaitAsync(cancellationToken: Cancellation)).Phase);
        ServiceHandle updated = await web.UpdateAsync(
            static spec => Swarm.Core.ServiceBuilder.From(spec).Image("nginx:1.27"),
            Cancellation
        );
        Assert.Equal((web.Id, "nginx:1.27"), (updated.Id, updated.Spec.Task.Container.Image));
        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => updated.WaitAsync(cancellationToken: Cancellation));
        MessageAssert.Mentions(error.Message, "service web", "0/1", "new spec", "300 s");
    }

    [Fact]
    public async Task Calls_WithTheNameOfAService_FindIt()
    {
        await using TestManager manager = await TestManager.StartAsync();
        ServiceOperations services = manager.Client.Services;
        ServiceHandle web = await services.CreateAsync(TestObjects.Spec("web"), Cancellation);

        await services.EditAsync("web", static spec => spec.Replicated.Replicas = 0, Cancellation);
        Assert.Equal(0UL, (await services.GetHandleAsync("web", Cancellation)).Spec.Replicated.Replicas);
        Assert.Equal(web.Id, (await services.WaitAsync("web", cancellationToken: Cancellation)).ServiceId);
        Assert.Equal(web.Spec, (await services.RollBackAsync("web", Cancellation)).Spec);
        await services.RemoveAsync("web", new ServiceWaitOptions(), Cancellation);

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => services.RemoveAsync("web", Cancellation));
        Assert.Equal((SwarmErrorCode.NotFound, "service web not found"), (error.Code, error.Message));
    }

    [Fact]
    public async Task RollBack_SwarmKitManager_KeepsTheCurrentRegistryCredentials()
    {
        await using TestManager manager = await TestManager.StartAsync();
        ServiceOperations services = new SwarmClient(manager.Invoker.Intercept(new SwarmKitInterceptor()), manager.Time).Services;
        ServiceSpec spec = TestObjects.Spec("web");
        spec.Task.Container.PullOptions = new ContainerSpec.Types.PullOptions { RegistryAuth = "old" };
        await services.CreateAsync(spec, Cancellation);
        await services.EditAsync(
            "web",
            static changed =>
            {
                changed.Task.Container.Image = "busybox:new";
                changed.Task.Container.PullOptions.RegistryAuth = "current";
            },
            Cancellation
        );

        ServiceHandle back = await services.RollBackAsync("web", revision: 1, Cancellation);

        ContainerSpec container = manager.Writer.Committed.Get<Service>(back.Id)!.Spec.Task.Container;
        Assert.Equal(("busybox:local", "current"), (container.Image, container.PullOptions?.RegistryAuth));
    }

    [Fact]
    public async Task Create_NamesOfOtherObjects_AreReplacedByIds()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Secret secret = await manager.Client.Secrets.CreateAsync(
            new SecretSpec
            {
                Annotations = new Annotations { Name = "pw" },
                Data = ByteString.CopyFromUtf8("x"),
            },
            Cancellation
        );
        Config config = await manager.Client.Configs.CreateAsync(
            new ConfigSpec
            {
                Annotations = new Annotations { Name = "cfg" },
                Data = ByteString.CopyFromUtf8("x"),
            },
            Cancellation
        );
        ServiceSpec container = Swarm
            .Core.ServiceBuilder.Replicated("a")
            .Image("nginx")
            .Container(static c => c.Secret("pw").Config("cfg"));
        ServiceSpec process = Swarm
            .Core.ServiceBuilder.Replicated("b")
            .Process("/bin/app")
            .Process(static p => p.Secret("pw").Config("cfg"));

        ServiceHandle first = await manager.Client.Services.CreateAsync(container, Cancellation);
        ServiceHandle second = await manager.Client.Services.CreateAsync(process, Cancellation);

        Assert.Equal(secret.Id, Assert.Single(first.Spec.Task.Container.Secrets).SecretId);
        Assert.Equal(config.Id, Assert.Single(first.Spec.Task.Container.Configs).ConfigId);
        Assert.Equal([secret.Id, config.Id], second.Spec.Task.ResourceReferences.Select(static r => r.ResourceId));
        Assert.Equal("", Assert.Single(container.Task.Container.Secrets).SecretId);
        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            manager.Client.Services.CreateAsync(
                Swarm.Core.ServiceBuilder.Replicated("c").Image("nginx").Container(static c => c.Secret("nothere")),
                Cancellation
            )
        );
        Assert.Equal("secret nothere not found", error.Message);
    }

    [Fact]
    public async Task Remove_WaitsUntilNoTaskRuns()
    {
        await using TestManager manager = await TestManager.StartAsync();
        ServiceHandle web = await manager.Client.Services.CreateAsync(TestObjects.Spec("web"), Cancellation);
        await manager.PutAsync(TestObjects.Task("ended", web, 1, TaskState.Shutdown));
        await manager.PutAsync(TestObjects.Task("never-assigned", web, 2, TaskState.Pending, node: ""));

        await web.RemoveAsync(cancellationToken: Cancellation);

        Assert.Null(manager.Writer.Committed.Get<Service>(web.Id));
    }

    [Fact]
    public async Task Remove_TaskStillRuns_FailsWithItsNode()
    {
        await using TestManager manager = await TestManager.StartAsync();
        ServiceHandle web = await manager.Client.Services.CreateAsync(TestObjects.Spec("web"), Cancellation);
        ClusterTask task = TestObjects.Task("a", web);
        task.ServiceAnnotations = web.Spec.Annotations;
        await manager.PutAsync(task);

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            web.RemoveAsync(new ServiceWaitOptions { Timeout = TimeSpan.FromSeconds(3) }, Cancellation)
        );

        Assert.Equal(SwarmErrorCode.DeadlineExceeded, error.Code);
        MessageAssert.Mentions(error.Message, "removed", "web.1.a", "3 s", "node n1");
    }

    [Fact]
    public async Task RollBack_SwarmKitManagerAndDifferentRegistry_DropsTheCredentials()
    {
        await using TestManager manager = await TestManager.StartAsync();
        ServiceOperations services = new SwarmClient(manager.Invoker.Intercept(new SwarmKitInterceptor()), manager.Time).Services;
        await services.CreateAsync(TestObjects.Spec("web"), Cancellation);
        await services.EditAsync(
            "web",
            static changed =>
            {
                changed.Task.Container.Image = "registry.example/web";
                changed.Task.Container.PullOptions = new ContainerSpec.Types.PullOptions { RegistryAuth = "secret" };
            },
            Cancellation
        );

        ServiceHandle back = await services.RollBackAsync("web", revision: 1, Cancellation);

        Assert.Null(manager.Writer.Committed.Get<Service>(back.Id)!.Spec.Task.Container.PullOptions);
    }

    [Fact]
    public async Task Calls_Canceled_ThrowTheExceptionOfDotNet()
    {
        await using TestManager manager = await TestManager.StartAsync();
        using var stop = new CancellationTokenSource();
        await stop.CancelAsync();

        OperationCanceledException error = await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            manager.Client.Services.ListAsync(cancellationToken: stop.Token)
        );

        Assert.Equal(stop.Token, error.CancellationToken);
    }
}
