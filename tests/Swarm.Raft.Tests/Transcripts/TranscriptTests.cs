// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Transcripts;

/// <summary>
/// Tests that each transcript produces the expected output. Set SWARM_REWRITE_TRANSCRIPTS=1 to update the files, then review the diff.
/// </summary>
public sealed class TranscriptTests
{
    public static TheoryData<string> Names =>
        [.. Directory.GetFiles(Folder(), "*.txt").Select(static path => Path.GetFileName(path)).Order(StringComparer.Ordinal)];

    [Theory]
    [MemberData(nameof(Names))]
    public void Transcript_RunAgain_SaysTheSame(string name)
    {
        string path = Path.Combine(Folder(), name);
        string written = File.ReadAllText(path);

        string said = Transcript.Run(written, out List<string> broken);

        if (Environment.GetEnvironmentVariable("SWARM_REWRITE_TRANSCRIPTS") == "1")
        {
            File.WriteAllText(path, said);
        }
        else
        {
            Assert.Equal(written.ReplaceLineEndings("\n"), said);
        }

        Assert.True(broken.Count == 0, string.Join('\n', broken));
    }

    [Fact]
    public void Transcripts_AreThere() => Assert.True(Names.Count >= 60);

    [Theory]
    [InlineData("> add-nodes 3\n> campaign 1\n> expect 1 role Leader\n", "Candidate")]
    [InlineData("> add-nodes 1\n> fly 1\n", "no command fly")]
    public void Transcript_OfWhatIsNotSo_Breaks(string text, string complaint)
    {
        _ = Transcript.Run(text, out List<string> broken);
        Assert.Contains(complaint, Assert.Single(broken), StringComparison.Ordinal);
    }

    private static string Folder() => Path.Combine(TestMachine.Repository, "tests", "Swarm.Raft.Tests", "Transcripts");
}
