// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Swarm.EndToEnd.Tests.Overload;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests the RaftKeyValue sample with real processes and disks.</summary>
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
        int[] others = KeyValueGroup.Others(killed);
        var acknowledged = new ConcurrentDictionary<string, string>();
        using var enough = new CancellationTokenSource();

        // Four writers keep going while a member is killed. After a failed write, a writer moves on to the next member.
        Task[] writers =
        [
            .. Enumerable
                .Range(0, 4)
                .Select(writer =>
                    Task.Run(async () =>
                    {
                        int asked = killed;
                        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
                        for (int i = 0; !enough.IsCancellationRequested; i++)
                        {
                            await pace.WaitForNextTickAsync();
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
        await group[killed].KillAsync();
        await group.LeaderAsync(others);

        // The leader retains its log for a silent member for a few election timeouts.
        await LabCluster.LastAsync(seconds: 5);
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
        foreach ((string key, string value) in acknowledged)
        {
            Assert.Equal(value, await group.GetAsync(killed, key));
        }

        // Only a snapshot from the leader can have this many keys.
        Assert.Contains(
            Restored().Matches(group[killed].Output).Select(m => int.Parse(m.Groups[1].Value, CultureInfo.InvariantCulture)),
            keys => keys > before + 50
        );
    }

    [Fact]
    public async Task Leader_Hangs_ForwardedWritesMoveToTheNextLeaderAndApplyOnce()
    {
        const int Burst = 200;
        (KeyValueGroup group, int leader) = await KeyValueGroup.OfThreeAsync();
        await using KeyValueGroup owned = group;

        // The first burst opens connections to the leader. Its kernel keeps them alive while the process hangs.
        await IncrementAsync(first: 1);
        leader = await group.LeaderAsync([1, 2, 3]);
        group[leader].Pause();
        await IncrementAsync(first: Burst + 1);
        group[leader].Resume();

        Assert.Equal($"{2 * Burst}", await group.GetAsync(leader, "count"));

        // The client neither retries nor sends an idempotency key, so recovery is entirely up to the followers.
        async Task IncrementAsync(int first)
        {
            int[] followers = KeyValueGroup.Others(leader);
            (HttpStatusCode Status, string Body)[] responses = await Task.WhenAll(
                Enumerable.Range(0, Burst).Select(i => group.SendAsync(HttpMethod.Patch, followers[i % 2], "kv/count", "1"))
            );
            Assert.All(responses, static r => Assert.True(r.Status == HttpStatusCode.OK, r.Body));
            int[] counts = [.. responses.Select(static r => int.Parse(r.Body, CultureInfo.InvariantCulture)).Order()];
            Assert.Equal(Enumerable.Range(first, Burst), counts);
        }
    }

    [Fact]
    public async Task IdempotencyKey_AfterASnapshotAndAFullRestart_ReturnsTheOriginalResult()
    {
        (KeyValueGroup group, _) = await KeyValueGroup.OfThreeAsync();
        await using KeyValueGroup owned = group;
        for (int i = 1; i <= 120; i++)
        {
            await group.SendUntilAvailableAsync(HttpMethod.Patch, 1, "kv/count", "1", $"request-{i}");
        }

        for (int id = 1; id <= 3; id++)
        {
            await group[id].KillAsync();
            group.Start(id, 3);
        }

        Assert.Equal((HttpStatusCode.OK, "7\n"), await group.SendUntilAvailableAsync(HttpMethod.Patch, 2, "kv/count", "1", "request-7"));
        Assert.Equal("120", await group.GetAsync(3, "count"));
    }

    [Fact]
    public async Task Leader_FrozenAndDeposed_AnswersNoReadFromItsOldState()
    {
        (KeyValueGroup group, int old) = await KeyValueGroup.OfThreeAsync();
        await using KeyValueGroup owned = group;
        await group.PutAsync(old, "color", "red");
        group[old].Pause();
        try
        {
            int leader = await group.LeaderAsync(KeyValueGroup.Others(old));
            await group.PutAsync(leader, "color", "green");
        }
        finally
        {
            group[old].Resume();
        }

        Assert.Equal("green", await group.GetAsync(old, "color"));
    }

    [Fact]
    public async Task Write_WithoutAMajority_IsNotAcknowledged()
    {
        (KeyValueGroup group, int leader) = await KeyValueGroup.OfThreeAsync();
        await using KeyValueGroup owned = group;
        await group.PutAsync(leader, "color", "red");
        int[] others = KeyValueGroup.Others(leader);
        bool acknowledged;
        foreach (int other in others)
        {
            group[other].Pause();
        }

        try
        {
            // The leader may wait for the paused members, so the client gives up first.
            using var impatient = new CancellationTokenSource(5000);
            acknowledged = await group.TryPutAsync(leader, "color", "green", impatient.Token);
        }
        finally
        {
            foreach (int other in others)
            {
                group[other].Resume();
            }
        }

        Assert.False(acknowledged);

        // The write may have succeeded or failed, but all members must return the same value.
        await group.LeaderAsync([1, 2, 3]);
        string now = await group.GetAsync(leader, "color");
        Assert.Contains(now, (string[])["red", "green"]);
        Assert.Equal(now, await group.GetAsync(others[0], "color"));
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

        group.Start(4, 4, "--Raft:Join=true");
        int follower = (leader % 3) + 1;
        Assert.Equal(
            (HttpStatusCode.OK, "added\n"),
            await group.SendUntilAvailableAsync(HttpMethod.Put, follower, "members/4", group.RaftAddress(4))
        );
        Assert.Equal("value 7", await group.GetAsync(4, "key-7"));

        leader = await group.LeaderAsync([1, 2, 3, 4]);
        int[] others = [.. ((int[])[1, 2, 3, 4]).Where(i => i != leader)];
        Assert.Equal(HttpStatusCode.OK, (await group.SendUntilAvailableAsync(HttpMethod.Delete, others[0], $"members/{leader}")).Status);
        int next = await group.LeaderAsync(others);
        await group.IsAsync(others[^1], "members", string.Join(' ', others.Select(i => $"{i}={group.RaftAddress(i)}")));
        await group.PutAsync(next, "more", "work");
        Assert.Equal("work", await group.GetAsync(others[^1], "more"));

        var readded = await group.SendUntilAvailableAsync(HttpMethod.Put, next, $"members/{leader}", group.RaftAddress(leader));
        Assert.Equal(HttpStatusCode.BadRequest, readded.Status);
        Assert.Contains("was removed", readded.Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Requests_ThatAreWrong_AreRejectedInALine()
    {
        (KeyValueGroup group, int leader) = await KeyValueGroup.OfThreeAsync();
        await using KeyValueGroup owned = group;
        await group.PutAsync(leader, "word", "red");
        await group.PutAsync(leader, "max", $"{long.MaxValue}");

        foreach (
            (HttpMethod method, string path, string? body, HttpStatusCode status, string words) in ((
                HttpMethod,
                string,
                string?,
                HttpStatusCode,
                string
            )[])
                [
                    (HttpMethod.Patch, "kv/word", "1", HttpStatusCode.Conflict, "64-bit integers"),
                    (HttpMethod.Patch, "kv/max", "1", HttpStatusCode.Conflict, "64-bit integers"),
                    (HttpMethod.Patch, "kv/none", "x", HttpStatusCode.Conflict, "64-bit integers"),
                    (HttpMethod.Put, "kv/large", new string('v', (1024 * 1024) + 1), HttpStatusCode.RequestEntityTooLarge, "1048576 bytes"),
                    (HttpMethod.Get, "kv/none", null, HttpStatusCode.NotFound, "key 'none' not found"),
                    (HttpMethod.Delete, "kv/none", null, HttpStatusCode.NotFound, "key 'none' not found"),
                    (HttpMethod.Put, "members/9", "nowhere", HttpStatusCode.BadRequest, "'nowhere'"),
                    (HttpMethod.Delete, "members/9", null, HttpStatusCode.BadRequest, "no member 9"),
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

    [Fact]
    public async Task Startup_WithBadOptionsOrResourcesInUse_FailsInOneLine()
    {
        (KeyValueGroup group, _) = await KeyValueGroup.OfThreeAsync();
        await using KeyValueGroup owned = group;
        await group[2].StopAsync();

        await AssertFailsAsync("Directory");
        await AssertFailsAsync("Raft:Id", "--Raft:Id=x");
        await AssertFailsAsync("Members", group.Arguments(4, 3));
        await AssertFailsAsync("cannot lock", [.. group.Arguments(2, 3), $"--Raft:Directory={group.Data(1)}"]);
        await AssertFailsAsync("the directory belongs to", [.. group.Arguments(4, 4), $"--Raft:Directory={group.Data(2)}"]);
        await AssertFailsAsync("in use", [.. group.Arguments(2, 3), $"--urls=http://{group.HttpAddress(1)}"]);

        static async Task AssertFailsAsync(string words, params string[] args)
        {
            ToolResult done = await Tool.RunAsync("RaftKeyValue", null, args);
            Assert.Equal(1, done.ExitCode);
            Assert.Contains(words, Assert.Single(done.Error.TrimEnd('\n').Split('\n')), StringComparison.Ordinal);
        }
    }

    [GeneratedRegex(@"Restored (\d+) keys from a snapshot")]
    private static partial Regex Restored();
}
