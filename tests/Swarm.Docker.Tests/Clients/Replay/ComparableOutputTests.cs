// SPDX-License-Identifier: Apache-2.0
namespace Swarm.DockerClients.Tests.Replay;

/// <summary>Tests the normalization of Docker CLI output.</summary>
[Level(TestLevel.Fast)]
public sealed class ComparableOutputTests
{
    private const string Text = """
        An introduction.

        #001 node1
        $ docker node ls
        | ID                            HOSTNAME   STATUS    AVAILABILITY
        | v2whic28qr21rhe55lwjy8elj *   node1      Ready     Active

        #002 node2 interrupt cut
        $ docker service create -d web
        < input
        | 1/2: no suitable node
        ! an error
        = 130
        """;

    private static readonly CapturedRun[] Runs = [.. CapturedRun.ReadAll(Text)];

    [Fact]
    public void ReadAll_File_HasAllPartsOfARun()
    {
        Assert.Equal(["001", "002"], Runs.Select(static r => r.Id));
        CapturedRun second = Runs[1];
        Assert.Equal(
            (2, "docker service create -d web", "input", "1/2: no suitable node\n", "an error\n", 130),
            (second.Node, second.Command, second.Input, second.Output, second.Error, second.ExitCode)
        );
        Assert.True(second.Has("interrupt") && second.IsPartial);
        Assert.False(Runs[0].IsPartial);
    }

    [Theory]
    [InlineData(
        "x415jowz39iu   web.1   busybox:local   node1   Running   Running 54 seconds ago",
        "nsm51tv6r99s web.1 busybox:local node2 Running Starting 1 second ago"
    )]
    [InlineData("Created 2026-11-23T15:30:34.836143707Z", "Created 2027-01-01T00:00:00.1Z")]
    [InlineData("""[{"ID":"a","Version":{"Index":80}}]""", """[ { "ID": "a", "Version": { "Index": 7 } } ]""")]
    [InlineData("""[{"Name":"a"},{"Name":"b"}]""", """[{"Name":"b"},{"Name":"a"}]""")]
    [InlineData("HTTP/1.1 200 OK\nServer: Docker/28 (linux)\nDate: x\n\n{}", "HTTP/1.1 200 OK\r\nServer: Docker/20 (linux)\r\n\r\n{}\n")]
    [InlineData("1/2:\n2/2:\noverall progress: 0 out of 2 tasks\nverify: Service web converged", "verify: Service web converged")]
    [InlineData(
        "\"no suitable node (insufficient resources on 1 node; host-mode port already in use on 1 node)\"",
        "\"no suitable node (insufficient resources on 1 node: ssd (1 needed, none free); host-mode port already in use on 1 node)\""
    )]
    [InlineData("(insufficient resources on 2 nodes)", "(insufficient resources on 2 nodes: ssd (1 needed, none free))")]
    [InlineData("(insufficient resources on 1 node; host-mode port…", "(insufficient resources on 1 node: ssd (1 needed, none…")]
    [InlineData("491", "313")]
    public void Compare_OtherIdsAndTimes_AreEqual(string recorded, string repeated) => Assert.Empty(Compare(recorded, repeated));

    [Theory]
    [InlineData("web 2/2", "web 1/2")]
    [InlineData("""{"Name":"a","Driver":"b"}""", """{"Driver":"b","Name":"a"}""")]
    [InlineData("""{"Replicas":1}""", """{"Replicas":"1"}""")]
    [InlineData("""{"Args":["a","b"]}""", """{"Args":["b","a"]}""")]
    [InlineData("HTTP/1.1 404 Not Found\n\n{}", "HTTP/1.1 400 Bad Request\n\n{}")]
    [InlineData("a\na", "a")]
    public void Compare_OtherBehavior_IsDifferent(string recorded, string repeated) => Assert.NotEmpty(Compare(recorded, repeated));

    [Fact]
    public void Compare_PartialRun_AcceptsMoreLines()
    {
        Assert.Empty(ReplayedRun.Compare(Runs[1], 130, "id\n2/2: no suitable node\n", "an error\n").Differences);
        Assert.Single(ReplayedRun.Compare(Runs[1], 0, "2/2: no suitable node\n", "an error\n").Differences);
        Assert.Single(ReplayedRun.Compare(Runs[1], 130, "", "an error\n").Differences);
    }

    [Fact]
    public void Compare_StackOrStartingTasks_IgnoresWhatDependsOnTime()
    {
        CapturedRun deployment = Runs[0] with { Command = "docker stack deploy -c c.yml st" };
        CapturedRun starting = Runs[0] with { Flags = ["moment"] };

        Assert.Empty(ReplayedRun.Compare(deployment with { Output = "service a\nservice b" }, 0, "service b\nservice a", "").Differences);
        Assert.Empty(ReplayedRun.Compare(starting with { Output = "web 0/2\nweb 0/2" }, 0, "web 1/2", "").Differences);
        Assert.Single(ReplayedRun.Compare(Runs[0] with { Output = "b\na" }, 0, "a\nb", "").Differences);
    }

    [Theory]
    [InlineData("docker node ls", true)]
    [InlineData("docker inspect web", true)]
    [InlineData("docker service logs --tail 2 web", true)]
    [InlineData("curl -s -i 'http://d/v1.50/tasks'", true)]
    [InlineData("curl -s -i -XPOST -d '{}' 'http://d/v1.50/services/create'", false)]
    [InlineData("docker service update --force web", false)]
    [InlineData("docker swarm join-token -q worker", false)]
    public void OnlyReads_Command_IsKnown(string command, bool expected)
    {
        Assert.Equal(expected, (Runs[0] with { Command = command }).OnlyReads);
        Assert.False((Runs[1] with { Command = command }).OnlyReads);
    }

    [Fact]
    public void AcceptedDifferences_SometimesAndAlways_AreKnown()
    {
        var accepted = new AcceptedDifferences(["A comment", "001 sometimes: the order is random", "", "002 other text"]);

        Assert.Equal(["sometimes: the order is random", "other text"], Runs.Select(accepted.Find));
        Assert.Equal([true, false], Runs.Select(accepted.CanMatch));
    }

    private static IReadOnlyList<string> Compare(string recorded, string repeated) =>
        ReplayedRun.Compare(Runs[0] with { Output = recorded }, 0, repeated, "").Differences;
}
