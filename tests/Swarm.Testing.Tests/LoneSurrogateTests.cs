// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Testing.Tests;

/// <summary>Text that a client hands over arrives unchanged, or the call fails.</summary>
public sealed class LoneSurrogateTests
{
    private const string Cut = "a\uD83D";
    private const string Whole = "\uFFFD\U0001F600";

    [Fact]
    public void Builders_RejectIt()
    {
        ContainerRunBuilder run = RunBuilder.Image("app");

        AssertRejected(Record.Exception(() => run.Input(Cut)));
        AssertRejected(Record.Exception(() => run.File("/a", Cut)));
        AssertRejected(Record.Exception(() => run.File(Cut, "a")));
        AssertRejected(Record.Exception(static () => ServiceBuilder.Replicated("a").Process("/bin/echo", Cut).Build()));
        AssertRejected(Record.Exception(static () => ServiceBuilder.Replicated("a").Runtime("own", new StringValue { Value = Cut })));
    }

    [Fact]
    public async Task Specs_RejectIt_ButKeepAReplacementCharacter()
    {
        await using TestCluster cluster = await StartAsync();
        SwarmClient client = cluster.Client;

        await AssertRejectedAsync(() => client.Services.CreateAsync(Service().Label("l", Cut)));
        await AssertRejectedAsync(() => client.Services.CreateAsync(Service().Container(static c => c.Env("V", Cut))));
        await AssertRejectedAsync(() => client.Configs.ShareAsync("flags", $"{{\"v\":\"{Cut}\"}}"));
        await AssertRejectedAsync(() => client.RunAsync(RunBuilder.Image("app").Env("V", Cut)));
        await AssertRejectedAsync(() => client.Sandboxes.GetOrCreateAsync("alice", Sandbox.Image("app").Label("l", Cut)));

        ServiceHandle service = await client.Services.CreateAsync(Service().Label("l", Whole)).WaitAsync(TestLimits.Hang);
        Assert.Equal(Whole, service.Spec.Annotations.Labels["l"]);

        static ServiceBuilder Service() => ServiceBuilder.Replicated("a", 0).Image("app");
    }

    [Fact]
    public async Task CommandsAndFiles_RejectIt_ButKeepAReplacementCharacter()
    {
        await using TestCluster cluster = await StartAsync();
        Sandbox box = await cluster.Client.Sandboxes.GetOrCreateAsync("alice", Sandbox.Image("app")).WaitAsync(TestLimits.Hang);
        await box.Files.WriteAsync($"/{Whole}", Whole).WaitAsync(TestLimits.Hang);

        await AssertRejectedAsync(() => box.Files.WriteAsync($"/{Cut}", "a"));
        await AssertRejectedAsync(() => box.Files.WriteAsync($"/{Whole}", Cut));
        await AssertRejectedAsync(() => box.ExecAsync(["echo", Cut]));
        await AssertRejectedAsync(async () => await (await box.StartAsync(["cat"])).WriteInputAsync(Cut));

        Assert.Equal(Whole, await box.Files.ReadTextAsync($"/{Whole}").WaitAsync(TestLimits.Hang));
    }

    private static void AssertRejected(Exception? error) => Assert.Contains("lone surrogate", error?.Message, StringComparison.Ordinal);

    private static async Task AssertRejectedAsync(Func<Task> call) =>
        AssertRejected(await Record.ExceptionAsync(() => call().WaitAsync(TestLimits.Hang)));

    private static Task<TestCluster> StartAsync() =>
        TestCluster.StartAsync(
            new TestClusterOptions
            {
                Workers = 0,
                Time = new FakeTimeProvider(),
                ConfigureNode = static node => node.UseFakeImage("app", static process => process.RunUntilKilledAsync()),
            }
        );
}
