// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the examples in the Swarm.Raft and Swarm.Raft.Hosting READMEs. ReadmeTests checks that they all compile.</summary>
public sealed class RaftDocumentTests
{
    private const string Document = "src/Swarm.Raft/README.md";
    private const string Hosting = "src/Swarm.Raft.Hosting/README.md";

    [Fact]
    public async Task RaftGroup_OfOneMember_CountsVotes()
    {
        string home = Directory.CreateTempSubdirectory("raft-doc-").FullName;
        string printed = await DocumentedCode.RunAsync(
            Hosting,
            "AddStateMachine<Votes>",
            ("/var/lib/votes", home),
            ("10.0.0.1:7001", $"127.0.0.1:{TestPorts.Take()}")
        );
        Directory.Delete(home, recursive: true);

        Assert.Equal("1 vote", printed.Trim());
    }

    [Fact]
    public async Task RaftGroup_InTheReadmeOfItsPackage_ContinuesAfterARestart()
    {
        string home = Directory.CreateTempSubdirectory("raft-readme-").FullName;

        // Each call runs the example twice.
        foreach (int sum in (int[])[42, 126])
        {
            string printed = await DocumentedCode.RunAsync(Hosting, "AddStateMachine<Counter,", ("/var/lib/billing", home));
            Assert.Equal($"result {sum}, value {sum}", printed.Trim());
        }

        Directory.Delete(home, recursive: true);
    }

    [Fact]
    public async Task RaftGroup_InTheRootReadme_AppliesTheCommand()
    {
        string home = Directory.CreateTempSubdirectory("raft-readme-").FullName;
        string printed = await DocumentedCode.RunAsync(
            "README.md",
            "AddRaftGroup",
            ("(\"billing\")", $"(\"billing\", o => o.Directory = \"{home}\")")
        );
        Directory.Delete(home, recursive: true);

        Assert.Equal("42", printed.Trim());
    }

    [Fact]
    public async Task LeaderWorker_LosesTheLeadership_LeadsAgain()
    {
        const string Driver = """
            var group = new TwoTerms();
            using var worker = new LeaderWorker(group);
            await worker.StartAsync(default);
            await await Task.WhenAny(group.Finished.Task, worker.ExecuteTask!);
            await worker.StopAsync(default);
            // Register
            """;
        const string Group = """
            sealed class TwoTerms : RaftGroup
            {
                public readonly TaskCompletionSource Finished = new(TaskCreationOptions.RunContinuationsAsynchronously);
                private ulong _term;

                public override async Task<RaftLeadership> WaitForLeadershipAsync(CancellationToken stop = default)
                {
                    if (++_term > 2)
                    {
                        Finished.SetResult();
                        await new TaskCompletionSource().Task.WaitAsync(stop);
                    }

                    return new RaftLeadership(_term, new CancellationToken(canceled: true));
                }
            }
            """;
        const string Worker = "sealed class LeaderWorker";

        string printed = await DocumentedCode
            .RunAsync(Hosting, Worker, ("// Register", Driver), (Worker, Group + Worker))
            .WaitAsync(TestLimits.LongRun);

        Assert.Equal("leading in term 1\nleading in term 2", printed.Trim().ReplaceLineEndings("\n"));
    }

    [Fact]
    public async Task RaftNode_OnADisk_AnswersAndReads() =>
        Assert.Equal("result 42, total 42", (await DocumentedCode.RunAsync(Document, "machine.Total")).Trim());

    [Fact]
    public async Task RawNode_DrivenByHand_CommitsOnAllThree() =>
        Assert.Equal(
            ["member 1: set x 1", "member 2: set x 1", "member 3: set x 1"],
            (await DocumentedCode.RunAsync(Document, "void Turn(")).Trim().Split('\n').Order()
        );

    [Fact]
    public async Task Members_AreAddedAndRemoved_AndANewOneLeads()
    {
        const string Running = "documented-raft-node";
        await using var group = new RaftMembers(first: [1, 2, 3], added: [4, 5]);
        await Eventually.TrueAsync("member 2 leads", () =>
        {
            // A member ignores this call until it has applied the membership.
            group[2].Campaign();
            return Task.FromResult(group[2].LeadingTerm != 0);
        });

        AppDomain.CurrentDomain.SetData(Running, group[2]);
        await DocumentedCode.RunAsync(
            Document,
            "new ConfChangeV2(",
            ("node = null!", $"node = (Swarm.Raft.RaftNode)AppDomain.CurrentDomain.GetData(\"{Running}\")!")
        );

        await Eventually.TrueAsync("the change is complete", () => Task.FromResult(group[5].Members.Equals(new ConfState([2, 3, 4, 5]))));
        await Eventually.TrueAsync("member 5 leads", () =>
        {
            // The example's transfer fails to produce a new leader if member 5 hasn't applied all changes yet.
            group[2].TransferLeadership(5);
            return Task.FromResult(group[5].LeadingTerm != 0);
        });
    }

    [Fact]
    public async Task KeyOfTheLog_IsReplacedWhileTheMemberRuns() =>
        Assert.Equal("key in use: 2", (await DocumentedCode.RunAsync(Document, "storage.BeginRotation()")).Trim());

    [Fact]
    public async Task SimulatedDisk_LosesPowerAndFillsUp_KeepsWhatWasPromised() =>
        Assert.Equal("the first entry is promised\nthe disk is full", (await DocumentedCode.RunAsync(Document, "CutPower")).Trim());
}
