// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Ctl.Tests;

/// <summary>Checks that flag values reach the cluster and that <c>inspect</c> shows them.</summary>
public sealed class FlagValueTests
{
    [Fact]
    public async Task Values_WithCommasAndQuotes_ArriveUnchanged()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await CommandTests.PutClusterAsync(manager);
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        const string Value = "OPT=-Da=1,b=\"x\"";

        string id = (
            await manager.CtlAsync(
                "service",
                "create",
                "--name",
                "web",
                "--image",
                "nginx",
                "--env",
                Value,
                "--env",
                "NEXT=3",
                "--label",
                Value,
                "--log-driver",
                "json-file",
                "--log-opt",
                Value,
                "--args",
                Value,
                "--command",
                Value
            )
        )
            .Succeeded()
            .Output.Trim();
        (await manager.CtlAsync("cluster", "update", "default", "--log-driver", "json-file", "--log-opt", Value)).Succeeded();
        (await manager.CtlAsync("node", "update", "node-1", "--label", Value)).Succeeded();

        ServiceSpec spec = manager.Writer.Committed.Get<Service>(id)!.Spec;
        Assert.Equal([Value, "NEXT=3"], spec.Task.Container.Env);
        Assert.Equal([Value], spec.Task.Container.Args);
        Assert.Equal([Value], spec.Task.Container.Command);
        const string Kept = "-Da=1,b=\"x\"";
        Assert.Equal(Kept, spec.Annotations.Labels["OPT"]);
        Assert.Equal(Kept, spec.Task.LogDriver.Options["OPT"]);
        Assert.Equal(Kept, manager.Writer.Committed.Get<Cluster>("cluster")!.Spec.TaskDefaults.LogDriver.Options["OPT"]);
        Assert.Equal(Kept, manager.Writer.Committed.Get<Node>("n1")!.Spec.Annotations.Labels["OPT"]);

        (await manager.CtlAsync("service", "update", "web", "--env", "")).Succeeded();
        Assert.Empty(manager.Writer.Committed.Get<Service>(id)!.Spec.Task.Container.Env);
    }

    [Theory]
    [InlineData("events --filter type=bogus", "use type with one of the values node, service, task, network")]
    [InlineData("events --filter event=faild", "use event with one of the values create, update, remove")]
    [InlineData("service ls --filter mode=bogus", "use mode with one of the values replicated, global, replicated-job, global-job")]
    [InlineData("node ls --filter role=boss", "use role with one of the values worker, manager")]
    [InlineData("service ps web --filter desired-state=runing", "use desired-state with one of the values")]
    public async Task Filter_UnknownValue_ListsTheValues(string words, string error)
    {
        await using TestManager manager = await TestManager.StartAsync();

        (await manager.CtlAsync(words.Split(' '))).FailedWith(error);
    }

    [Fact]
    public async Task Service_Inspect_ShowsThePoliciesThatAreSet()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.Client.Secrets.CreateAsync(
            new SecretSpec
            {
                Annotations = new Annotations { Name = "pw" },
                Data = ByteString.CopyFromUtf8("x"),
            },
            TestContext.Current.CancellationToken
        );
        string id = (
            await manager.CtlAsync(
                "service",
                "create",
                "--name",
                "web",
                "--image",
                "nginx",
                "--update-monitor",
                "30s",
                "--update-max-failure-ratio",
                "0.25",
                "--rollback-order",
                "start-first",
                "--placement-pref",
                "spread=node.labels.zone",
                "--restart-delay",
                "1s",
                "--health-cmd",
                "curl localhost",
                "--health-interval",
                "10s",
                "--secret",
                "source=pw,target=db,uid=1000,mode=0440"
            )
        )
            .Succeeded()
            .Output.Trim();

        Assert.Equal(
            $"""
            ID                        : {id}
            Name                      : web
            Replicas                  : 0/1
            Update Config             |
             Parallelism              : 1
             Delay                    : 0s
             Monitor                  : 30s
             Max Failure Ratio        : 0.25
             On Failure               : PAUSE
             Order                    : STOP_FIRST
            Rollback Config           |
             Parallelism              : 1
             Delay                    : 0s
             Monitor                  : 5s
             Max Failure Ratio        : 0
             On Failure               : PAUSE
             Order                    : START_FIRST
            Template                  |
             Container                |
              Image                   : nginx
              Secrets                 : [source=pw,target=db,uid=1000,gid=0,mode=0440]
              Health Check            |
               Command                : CMD-SHELL curl localhost
               Interval               : 10s
             Preferences              : [spread=node.labels.zone]
             Restart                  |
              Condition               : ANY
              Delay                   : 1s

            """.Replace("|", "", StringComparison.Ordinal),
            (await manager.CtlAsync("service", "inspect", "web")).Succeeded().Output
        );
    }
}
