// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core.Internal;
using Swarm.Manager;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the autoscaling commands against a manager.</summary>
public sealed class ScalingCommandTests : IDisposable
{
    private const string Create = "service create --name web --image nginx --no-resolve-image ";

    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-scaling-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("--replicas 5..2", "the minimum of 5 replicas is above the maximum of 2")]
    [InlineData("--replicas 0..0", "a maximum of at least 1")]
    [InlineData("--replicas 1..2 --scale-on cpu=0%", "the target of \"cpu=0%\" is 0")]
    [InlineData("--replicas 1..2 --scale-on cpu=70", "use cpu=70%")]
    [InlineData("--replicas 1..2 --scale-on metric=queue:NaN", "metric=NAME:50")]
    [InlineData("--replicas 1..2 --scale-on metric=queue{a!=\"b\"}:5", "metric=NAME:50")]
    [InlineData("--replicas 1..2 --scale-on cpu=5%,cpu=6%", "contain the same source twice")]
    [InlineData("--replicas 1..2 --scale-on memory=80%", "requires a memory reservation or limit")]
    [InlineData("--replicas 1..2 --scale-window 2h", "from 0s to 1h")]
    [InlineData("--replicas 1..2 --scale-metrics-endpoint :1@other/", "use :PORT/PATH")]
    [InlineData("--replicas 1..2 --mode global", "only a replicated service")]
    [InlineData("--replicas 0..2", "nothing can start the service")]
    [InlineData("--replicas 0..2 --publish published=80,target=80,mode=host", "cannot count connections")]
    [InlineData("--replicas 0..2 --publish 8080:80,local=true", "local=true cannot wake the service")]
    [InlineData("--replicas 1..2 --scale-on connections=10 --endpoint-mode dnsrr", "count only connections to a published port")]
    [InlineData("--scale-on cpu=70%", "--scale-on requires a replica range")]
    public async Task Create_InvalidSettings_SaysWhatToDo(string flags, string error)
    {
        await using TestManager manager = await TestManager.StartAsync();

        (await CtlAsync(manager, Create + flags)).FailedWith(error);
    }

    [Fact]
    public async Task Commands_ShowDecisions_AndANumberEndsScaling()
    {
        await using TestManager manager = await TestManager.StartAsync();
        (await CtlAsync(manager, Create + "--replicas 2..20 --scale-on cpu=70% --scale-on memory=1g")).Succeeded();
        await DecideAsync(manager, 2, 7);
        (await CtlAsync(manager, "service update web --label team=a")).Succeeded();

        Assert.Matches(@"0/7 +2\.\.20", (await CtlAsync(manager, "service ls")).Output);
        Assert.Contains("2..20 replicas on cpu=70%,memory=1g", (await CtlAsync(manager, "service inspect web")).Output);
        Assert.Contains("from 2 to 7: much load.", (await CtlAsync(manager, "service why web")).Output);
        Assert.Matches(@"(?s)\n2 \* [^\n]*  label team: added a\n.*from 2 to 7", (await CtlAsync(manager, "service history web")).Output);

        Assert.Contains("autoscaling is now disabled for web", (await CtlAsync(manager, "service update web --replicas 7")).Error);
        Assert.Null(ScalingSettings.Find(Web(manager).Spec));
        (await CtlAsync(manager, "service update web --replicas 1..5")).Succeeded();
        Assert.Equal((5UL, 2), (Web(manager).Spec.Replicated.Replicas, ScalingSettings.Find(Web(manager).Spec)!.Targets.Count));
    }

    [Fact]
    public async Task Why_LastTask_SaysWhatKeepsIt()
    {
        await using TestManager manager = await TestManager.StartAsync();
        (await CtlAsync(manager, Create + "--replicas 0..5 --scale-on metric=jobs:5 --scale-window 30s")).Succeeded();

        MessageAssert.Mentions((await CtlAsync(manager, "service why web")).Output, "keep running", "no clients", "metrics at 0", "30s");
        await DecideAsync(manager, 1, 0);
        Assert.DoesNotContain("last task", (await CtlAsync(manager, "service why web")).Output);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task History_NumberAfterARange_ShowsTheRange_AndKeepsTheFirstAuthor(int repetitions)
    {
        await using TestManager manager = await TestManager.StartAsync();
        (await CtlAsync(manager, Create + "--replicas 0..5 --scale-on metric=jobs:5")).Succeeded();
        await DecideAsync(manager, 1, 0);
        await DecideAsync(manager, 0, 1);
        for (int i = 0; i < repetitions; i++)
        {
            // "docker stack deploy" writes the spec even if it has not changed.
            await UpdateAsync(manager, Web(manager).Spec.Clone());
        }

        Assert.Equal(0, (await CtlAsync(manager, "service scale web=3")).Exit);

        Assert.Contains("replicas: 0..5 -> 3", (await CtlAsync(manager, "service history web")).Output);
        ServiceHistory history = await manager.Client.Services.GetHistoryAsync("web", TestContext.Current.CancellationToken);
        Assert.NotEmpty(history.Get(1).Author);
        Assert.NotNull(history.Get(1).CreatedAt);
    }

    [Fact]
    public async Task Deploy_AfterADecision_KeepsTheNumber()
    {
        const string Compose =
            """services: { web: { image: "nginx:1", deploy: { replicas: 3, labels: { swarm.scale.replicas: 2..20 } } } }""";
        await using TestManager manager = await TestManager.StartAsync();
        string path = Path.Combine(_directory, "compose.yml");
        await File.WriteAllTextAsync(path, Compose);
        (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded();
        await DecideAsync(manager, 3, 7);

        Assert.Equal("Stack st has not changed\n", (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Output);
        await File.WriteAllTextAsync(path, Compose.Replace("nginx:1", "nginx:2", StringComparison.Ordinal));
        (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded();

        Assert.Equal(("nginx:2", 7UL), (Web(manager).Spec.Task.Container.Image, Web(manager).Spec.Replicated.Replicas));
    }

    [Theory]
    [InlineData(false, "", "8 2..20", 8, "2..20")]
    [InlineData(true, "", "8 2..20", 8, "2..20")]
    [InlineData(false, "swarm.scale.replicas: 2..20", "5", 5, null)]
    [InlineData(true, "swarm.scale.replicas: 2..20", "5", 5, null)]
    [InlineData(true, "swarm.scale.replicas: 2..20", "6..9", 6, "6..9")]
    public async Task Deploy_AfterAPerson_AppliesTheReplicasOnlyIfTheFileChangesThem(
        bool isRaw,
        string label,
        string entered,
        int replicas,
        string? range
    )
    {
        await using TestManager manager = await TestManager.StartAsync();
        string path = Path.Combine(_directory, "compose.yml");
        await DeployAsync("nginx:1", 3, label);
        ServiceSpec sent = Web(manager).Spec.Clone();
        sent.Annotations.Labels.Remove(ScaledReplicas.DeployedLabel);
        sent.Annotations.Labels.Remove(ScaledReplicas.ChosenLabel);
        foreach (string value in entered.Split(' '))
        {
            Assert.Equal(0, (await CtlAsync(manager, $"service update st_web --replicas {value}")).Exit);
        }

        foreach (string image in (string[])["nginx:2", "nginx:3"])
        {
            // The Docker CLI sends the spec from the file, without the labels that the managers added.
            sent.Task.Container.Image = image;
            await (isRaw ? UpdateAsync(manager, sent) : DeployAsync(image, 3, label));
            Assert.Equal((image, replicas, range), Read());
            string why = (await CtlAsync(manager, "service why st_web")).Output;
            Assert.Equal(
                range is null,
                why.Contains("is off. Turn it on with \"swarmctl service update st_web --replicas 2..20", StringComparison.Ordinal)
            );
        }

        await DeployAsync("nginx:3", 4, "");
        Assert.Equal(("nginx:3", 4, (string?)null), Read());
        Assert.DoesNotContain(ScaledReplicas.DeployedLabel, Web(manager).Spec.Annotations.Labels.Keys);

        (string, int, string?) Read() =>
            (
                Web(manager).Spec.Task.Container.Image,
                (int)Web(manager).Spec.Replicated.Replicas,
                Web(manager).Spec.Annotations?.Labels.GetValueOrDefault(ScaledReplicas.RangeLabel)
            );

        async Task DeployAsync(string image, int number, string labels)
        {
            await File.WriteAllTextAsync(
                path,
                $$"""services: { web: { image: "{{image}}", deploy: { replicas: {{number}}, labels: { {{labels}} } } } }"""
            );
            CtlResult result = await manager.CtlAsync("stack", "deploy", "-c", path, "st");
            bool isOff = labels.Length > 0 && ScaledReplicas.FindRange(Web(manager).Spec) is null;
            Assert.Equal(0, result.Exit);
            Assert.Matches(isOff ? @"^Warning: autoscaling is disabled for st_web.* st_web --replicas 2\.\.20\n$" : "^$", result.Error);
        }
    }

    [Fact]
    public async Task Create_MinimumZero_NeedsAnOverlayNetwork()
    {
        await using TestManager manager = await TestManager.StartAsync();
        (await CtlAsync(manager, "network create --name near --driver bridge")).Succeeded();
        (await CtlAsync(manager, "network create --name far")).Succeeded();

        (await CtlAsync(manager, Create + "--replicas 0..2 --network near")).FailedWith("nothing can start the service");
        (
            await CtlAsync(manager, Create + "--replicas 0..2 --network far --scale-on metric=jobs{queue=\"a:b\",host=\"/\"}:5,cpu=9%")
        ).Succeeded();
        Assert.Equal(
            ["metric=jobs{queue=\"a:b\",host=\"/\"}", "cpu"],
            ScalingSettings.Find(Web(manager).Spec)!.Targets.Select(static t => t.Source)
        );
    }

    private static Task<CtlResult> CtlAsync(TestManager manager, string line) => manager.CtlAsync(line.Split(' '));

    private static Service Web(TestManager manager) => manager.Writer.Committed.All<Service>().Single();

    private static Task UpdateAsync(TestManager manager, ServiceSpec spec) =>
        manager.WriteAsync(tx => manager.Admission.Write(tx, new SpecRequest(SpecCause.Update, Web(manager), spec)));

    private static Task DecideAsync(TestManager manager, ulong from, ulong to) =>
        manager.WriteAsync(tx =>
            Assert.True(
                new ScalingWrite(
                    Web(manager),
                    new ScalingDecision
                    {
                        FromReplicas = from,
                        ToReplicas = to,
                        Reason = "much load",
                    },
                    null
                ).Apply(tx, manager.Admission)
            )
        );
}
