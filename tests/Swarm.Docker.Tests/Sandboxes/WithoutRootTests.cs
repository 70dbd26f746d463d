// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Sandboxes.LabHosts;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>An application with only the Docker executor, on one machine and without root.</summary>
[Needs("setpriv")]
public sealed class WithoutRootTests
{
    [Fact]
    public Task ReadmeService_AlsoAfterARestart_IsReachableOnAllReplicas() =>
        SandboxLab.RunAsync(static async lab =>
        {
            ApplicationProcess app = await StartAsync(lab, await lab.StartEngineAsync(), ownsSocket: true);
            AppContext.SetData("unprivileged-client", app.Client);
            (string, string) client = ("null!", "(SwarmClient)AppContext.GetData(\"unprivileged-client\")!");
            for (int start = 1; start <= 2; start++)
            {
                await DocumentedCode.RunAsync(
                    "README.md",
                    "print(6 * 7)",
                    ("AddSwarmNode().UseDockerExecutor()", $"AddSingleton({client.Item2})"),
                    ("WaitForShutdownAsync", "StopAsync"),
                    ("python:3.13", SandboxLab.Image),
                    ("\"python\", \"-c\", \"print(6 * 7)\"", "\"true\""),
                    (".Image(\"nginx:alpine\")", $".Image(\"{PrivateEngine.Image}\").Container(c => c.Command(\"web\"))")
                );

                // Each run connects twice, so three runs begin with three different replicas.
                HashSet<string> pages = [];
                for (int i = 0; i < 3; i++)
                {
                    pages.Add(await DocumentedCode.RunAsync("docs/guides/client.md", "ConnectCallback", client));
                }

                Assert.Equal(3, pages.Count);
                await app.KillAsync();
                await app.StartAsync(AsNobody);
            }
        });

    [Fact]
    public Task Work_ThatCanNeverRunHere_FailsWithTheFix() =>
        SandboxLab.RunAsync(static async lab =>
        {
            SwarmClient swarm = (await StartAsync(lab, await lab.StartEngineAsync(), ownsSocket: true)).Client;
            await swarm.Sandboxes.SetPoolAsync("online", lab.Box("idle").AllowInternet(), 1);

            Task<RunResult> run = swarm.RunAsync(lab.Shell("true").AllowInternet().PlacementTimeout(TimeSpan.FromHours(1)));
            Task claim = swarm.Sandboxes.ClaimAsync("online", "alice");
            await Task.WhenAll(
                AssertUnsupportedAsync(swarm, Web("mesh").Publish(8080, 80), "UseNetworks"),
                AssertUnsupportedAsync(swarm, Web("host").PublishOnHost(8081, 80), "PublishOnHost(0"),
                AssertUnsupportedAsync(swarm, ServiceBuilder.Global("process").Process("/bin/true"), "UseProcessExecutor"),
                AssertUnsupportedAsync(swarm, Web("image").Image("localhost/no-such-image"), "localhost/no-such-image"),
                AssertUnsupportedAsync(swarm, Web("command").Container(static c => c.Command("/no/such/program")), "/no/such/program")
            );

            Assert.Equal(RunOutcome.FailedToStart, (await run).Outcome);
            Assert.Contains("as root", (await Assert.ThrowsAsync<SandboxStoppedException>(() => claim)).Message, StringComparison.Ordinal);

            ServiceHandle web = await swarm.Services.CreateOrUpdateAsync(Web("host").PublishOnHost(0, 80));
            Assert.Equal(3UL, (await web.WaitAsync()).Running);
            web = await swarm.Services.CreateOrUpdateAsync(Web("host").Publish(8082, 80));
            Assert.Contains(
                "UseNetworks",
                (await Assert.ThrowsAsync<SwarmException>(() => web.WaitAsync())).Message,
                StringComparison.Ordinal
            );
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Socket_WithoutPermission_FailsUntilItIsGranted(bool workedBefore) =>
        SandboxLab.RunAsync(async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();
            ApplicationProcess app = await StartAsync(lab, engine, workedBefore);
            ContainerRunBuilder patient = lab.Shell("true").PlacementTimeout(TimeSpan.FromHours(1)).StartTimeout(TimeSpan.FromHours(1));
            if (workedBefore)
            {
                (await app.Client.RunAsync(patient)).ExpectExit(0);
                await app.KillAsync();
                await ChangeOwnerAsync("0", engine.Endpoint.AbsolutePath);
                await app.StartAsync(AsNobody);
            }

            Task<RunResult> run = app.Client.RunAsync(patient);
            await AssertUnsupportedAsync(app.Client, Web("web"), "socket's group");
            (await run).Expect(static r =>
                r.Outcome == RunOutcome.FailedToStart && r.Message.Contains("socket's group", StringComparison.Ordinal)
            );

            await ChangeOwnerAsync("65534", engine.Endpoint.AbsolutePath);
            (await app.Client.RunAsync(patient)).ExpectExit(0);
        });

    private static ServiceBuilder Web(string name) => ServiceBuilder.Replicated(name, 3).Image(PrivateEngine.Image);

    private static async Task AssertUnsupportedAsync(SwarmClient swarm, ServiceBuilder service, string fix)
    {
        ServiceHandle created = await swarm.Services.CreateAsync(service);
        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => created.WaitAsync());
        Assert.Equal(ServiceOperations.UnsupportedReason, error.Reason);
        Assert.Contains(fix, error.Message, StringComparison.Ordinal);
    }

    private static async Task<ApplicationProcess> StartAsync(SandboxLab lab, PrivateEngine engine, bool ownsSocket)
    {
        ApplicationProcess app = lab.Add(new ApplicationProcess(lab, "unprivileged", engine));
        await ChangeOwnerAsync("65534", app.Home);
        await ChangeOwnerAsync(ownsSocket ? "65534" : "0", engine.Endpoint.AbsolutePath);
        await app.StartAsync(AsNobody);
        return app;
    }
}
