// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests the sample RaftKeyValue, which uses only Swarm.Raft, with real processes and disks.</summary>
public sealed partial class RaftKeyValueTests
{
    [Fact]
    public async Task Member_RejectsWebPagesWhoseNameLeadsToThisMachine()
    {
        await using var group = new KeyValueGroup();
        group.Start(1, 1);
        await group.LeaderAsync([1]);
        using var http = new HttpClient { Timeout = TestLimits.Hang };
        using var request = new HttpRequestMessage(HttpMethod.Put, $"http://{group.HttpAddress(1)}/kv/key")
        {
            Content = new StringContent("x"),
        };
        request.Headers.Host = "other.example";

        using HttpResponseMessage response = await http.SendAsync(request, TestContext.Current.CancellationToken);

        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
    }

    [Fact]
    public async Task Leader_Killed_AllThatWasAcknowledgedIsThere_AndItCatchesUpBySnapshot()
    {
        (KeyValueGroup group, int killed) = await KeyValueGroup.OfThreeAsync();
        await using KeyValueGroup owned = group;
        int[] others = [.. ((int[])[1, 2, 3]).Where(i => i != killed)];
        var acknowledged = new ConcurrentDictionary<string, string>();
        using var enough = new CancellationTokenSource();

        // Four writers continue while a member is killed. After a failed write, a writer uses the next member.
        Task[] writers =
        [
            .. Enumerable
                .Range(0, 4)
                .Select(writer =>
                    Task.Run(async () =>
                    {
                        int asked = killed;
                        for (int i = 0; !enough.IsCancellationRequested; i++)
                        {
                            string key = $"{writer}-{i}";
                            string value = $"value {i} of {writer}";
                            if (await group.TryPutAsync(asked, key, value))
                            {
                                acknowledged[key] = value;
                            }
                            else
                            {
                                asked = (asked % 3) + 1;
                            }
                        }
                    })
                ),
        ];
        await Eventually.TrueAsync("100 writes are acknowledged", () => Task.FromResult(acknowledged.Count >= 100));
        ulong applied = ulong.Parse(await group.FieldAsync(killed, "applied"), CultureInfo.InvariantCulture);
        await group[killed].KillAsync();
        int before = acknowledged.Count;
        await Eventually.TrueAsync("300 more are", () => Task.FromResult(acknowledged.Count >= before + 300));
        await enough.CancelAsync();
        await Task.WhenAll(writers);
        int leader = await group.LeaderAsync(others);
        foreach ((string key, string value) in acknowledged)
        {
            Assert.Equal(value, await group.GetAsync(leader, key));
        }

        group.Start(killed, 3);
        await group.IsAsync(killed, "applied", await group.FieldAsync(leader, "applied"));
        foreach ((string key, string value) in acknowledged)
        {
            Assert.Equal(value, await group.GetAsync(killed, key));
        }

        // This snapshot is newer than the last entry of the killed member. So the member received it from the leader.
        ulong[] snapshots =
        [
            .. Restored().Matches(group[killed].Output).Select(m => ulong.Parse(m.Groups[1].Value, CultureInfo.InvariantCulture)),
        ];
        Assert.Contains(snapshots, index => index > applied + 50);
    }

    [Fact]
    public async Task Leader_FrozenAndDeposed_AnswersNoReadFromItsOldState()
    {
        (KeyValueGroup group, int old) = await KeyValueGroup.OfThreeAsync();
        await using KeyValueGroup owned = group;
        await group.PutAsync(old, "colour", "red");
        await SignalAsync("STOP", group[old].Pid);
        try
        {
            int leader = await group.LeaderAsync([.. ((int[])[1, 2, 3]).Where(i => i != old)]);
            await group.PutAsync(leader, "colour", "green");
        }
        finally
        {
            await SignalAsync("CONT", group[old].Pid);
        }

        Assert.Equal("green", await group.GetAsync(old, "colour"));
    }

    [Fact]
    public async Task Write_WithoutAMajority_IsNotAcknowledged()
    {
        (KeyValueGroup group, int leader) = await KeyValueGroup.OfThreeAsync();
        await using KeyValueGroup owned = group;
        await group.PutAsync(leader, "colour", "red");
        int[] others = [.. ((int[])[1, 2, 3]).Where(i => i != leader)];
        bool acknowledged;
        foreach (int other in others)
        {
            await SignalAsync("STOP", group[other].Pid);
        }

        try
        {
            // The leader may wait for the paused members, so the client stops waiting first.
            using var impatient = new CancellationTokenSource(5000);
            acknowledged = await group.TryPutAsync(leader, "colour", "green", impatient.Token);
        }
        finally
        {
            foreach (int other in others)
            {
                await SignalAsync("CONT", group[other].Pid);
            }
        }

        Assert.False(acknowledged);

        // The write may have succeeded or failed. All members must return the same value.
        await group.LeaderAsync([1, 2, 3]);
        string now = await group.GetAsync(leader, "colour");
        Assert.Contains(now, (string[])["red", "green"]);
        Assert.Equal(now, await group.GetAsync(others[0], "colour"));
    }

    [Fact]
    public async Task Members_AreAddedAndRemoved_AlsoTheLeader()
    {
        (KeyValueGroup group, int leader) = await KeyValueGroup.OfThreeAsync();
        await using KeyValueGroup owned = group;
        for (int i = 0; i < 120; i++)
        {
            await group.PutAsync(leader, $"key-{i}", $"value {i}");
        }

        group.Start(4, 4, "--join");
        int follower = (leader % 3) + 1;
        Assert.Equal(
            (HttpStatusCode.Created, "added\n"),
            await group.SendAsync(HttpMethod.Put, follower, "members/4", group.RaftAddress(4))
        );
        await group.IsAsync(4, "keys", "120");
        Assert.Equal("value 7", await group.GetAsync(4, "key-7"));
        Assert.Equal(
            HttpStatusCode.Conflict,
            (await group.SendUntilAvailableAsync(HttpMethod.Put, leader, "members/4", group.RaftAddress(4))).Status
        );

        // The leader first transfers its leadership. The new leader can then remove it.
        leader = await group.LeaderAsync([1, 2, 3, 4]);
        (HttpStatusCode status, string line) = await group.SendAsync(HttpMethod.Delete, leader, $"members/{leader}");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, status);
        Assert.Contains("transfers the leadership", line, StringComparison.Ordinal);
        int[] others = [.. ((int[])[1, 2, 3, 4]).Where(i => i != leader)];
        int next = await group.LeaderAsync(others);
        await Eventually.TrueAsync("the old leader is removed", async () =>
            (await group.SendAsync(HttpMethod.Delete, next, $"members/{leader}")).Status == HttpStatusCode.OK
        );
        await group.IsAsync(others[^1], "members", string.Join(' ', others.Select(i => $"{i}={group.RaftAddress(i)}")));
        await group.PutAsync(next, "more", "work");
        Assert.Equal("work", await group.GetAsync(others[^1], "more"));

        (status, line) = await group.SendUntilAvailableAsync(HttpMethod.Put, next, $"members/{leader}", group.RaftAddress(leader));
        Assert.Equal(HttpStatusCode.Conflict, status);
        Assert.Contains("must not be used again", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Requests_ThatAreWrong_AreRejectedInALine()
    {
        (KeyValueGroup group, int leader) = await KeyValueGroup.OfThreeAsync();
        await using KeyValueGroup owned = group;

        foreach (
            (HttpMethod method, string path, string? body, HttpStatusCode status, string words) in ((
                HttpMethod,
                string,
                string?,
                HttpStatusCode,
                string
            )[])
                [
                    (HttpMethod.Put, "kv/", "x", HttpStatusCode.BadRequest, "1 to 512 characters"),
                    (HttpMethod.Put, $"kv/{new string('k', 513)}", "x", HttpStatusCode.BadRequest, "1 to 512 characters"),
                    (HttpMethod.Put, "kv/large", new string('v', (1024 * 1024) + 1), HttpStatusCode.RequestEntityTooLarge, "1048576 bytes"),
                    (HttpMethod.Get, "kv/none", null, HttpStatusCode.NotFound, "no key 'none'"),
                    (HttpMethod.Delete, "kv/none", null, HttpStatusCode.NotFound, "no key 'none'"),
                    (HttpMethod.Put, "members/x", "127.0.0.1:1", HttpStatusCode.BadRequest, "not 'x'"),
                    (HttpMethod.Put, "members/9", "nowhere", HttpStatusCode.BadRequest, "not 'nowhere'"),
                    (HttpMethod.Delete, "members/9", null, HttpStatusCode.NotFound, "no member 9"),
                ]
        )
        {
            (HttpStatusCode Status, string Body) answer = await group.SendUntilAvailableAsync(method, leader, path, body);
            Assert.Equal(status, answer.Status);
            Assert.Contains(words, answer.Body, StringComparison.Ordinal);
            Assert.Single(answer.Body.TrimEnd('\n').Split('\n'));
        }

        // The member still accepts a value of exactly the maximum size.
        await group.PutAsync(leader, "large", new string('v', 1024 * 1024));
        Assert.Equal(1024 * 1024, (await group.GetAsync((leader % 3) + 1, "large")).Length);
    }

    [Theory]
    [InlineData("--id is missing")]
    [InlineData("--id must be a number", "--id", "x")]
    [InlineData("--peers is missing", "--id", "1")]
    [InlineData("--peers must be a list", "--id", "1", "--peers", "127.0.0.1:7001")]
    [InlineData("must be an IP address and a port", "--id", "1", "--peers", "1=here:7001")]
    [InlineData("twice", "--id", "1", "--peers", "1=127.0.0.1:7001,1=127.0.0.1:7002")]
    [InlineData("no address of member 2", "--id", "2", "--peers", "1=127.0.0.1:7001")]
    [InlineData("--data is missing", "--id", "1", "--peers", "1=127.0.0.1:7001", "--http", "127.0.0.1:8001")]
    [InlineData("no option '--port'", "--port", "1")]
    [InlineData("--id needs a value", "--id")]
    [InlineData("use one of them", "--new", "--join")]
    [InlineData("--snapshot-entries must be", "--id", "1", "--peers", "1=127.0.0.1:7001", "--snapshot-entries", "0")]
    public async Task CommandLine_ThatIsWrong_IsRejectedInALine(string words, params string[] args)
    {
        ToolResult done = await Tool.RunAsync("RaftKeyValue", null, args);

        Assert.Equal(2, done.ExitCode);
        string[] lines = done.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Contains(words, lines[0], StringComparison.Ordinal);
        Assert.StartsWith("usage: ", lines[1], StringComparison.Ordinal);
        Assert.Equal(2, lines.Length);
    }

    [Fact]
    public async Task Directory_OfAnotherMemberOrInUseOrLost_AndAddressTaken_AreRejectedInALine()
    {
        (KeyValueGroup group, _) = await KeyValueGroup.OfThreeAsync();
        await using KeyValueGroup owned = group;
        string free = $"127.0.0.1:{ProcessCluster.FreePort()}";

        ToolResult inUse = await Tool.RunAsync(
            "RaftKeyValue",
            null,
            "--id",
            "1",
            "--peers",
            $"1={free}",
            "--data",
            group.Data(1),
            "--http",
            free
        );
        await group[2].StopAsync();
        ToolResult others = await Tool.RunAsync(
            "RaftKeyValue",
            null,
            "--id",
            "1",
            "--peers",
            $"1={free}",
            "--data",
            group.Data(2),
            "--http",
            free
        );
        ToolResult taken = await Tool.RunAsync(
            "RaftKeyValue",
            null,
            "--id",
            "2",
            "--peers",
            group.Peers(3),
            "--data",
            group.Data(2),
            "--http",
            group.HttpAddress(1)
        );
        Directory.Delete(group.Data(2), recursive: true);
        ToolResult lost = await Tool.RunAsync(
            "RaftKeyValue",
            null,
            "--id",
            "2",
            "--peers",
            group.Peers(3),
            "--data",
            group.Data(2),
            "--http",
            free
        );

        foreach (
            (ToolResult done, string words) in ((ToolResult, string)[])
                [(inUse, "cannot lock"), (others, "not of"), (taken, "in use"), (lost, "contains no log")]
        )
        {
            Assert.Equal(1, done.ExitCode);
            Assert.Contains(words, Assert.Single(done.Error.TrimEnd('\n').Split('\n')), StringComparison.Ordinal);
        }
    }

    [GeneratedRegex(@"restored from a snapshot up to entry (\d+)")]
    private static partial Regex Restored();

    private static async Task SignalAsync(string signal, int pid) =>
        (await Tool.RunProgramAsync("bash", null, "-c", $"kill -{signal} {pid}")).Succeeded();
}
