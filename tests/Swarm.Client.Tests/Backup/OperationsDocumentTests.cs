// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Text.RegularExpressions;
using Swarm.Api.Objects;
using Swarm.Samples.Swarmctl;

namespace Swarm.Client.Tests.Backup;

/// <summary>Checks that every command in the operator guides exists, and that the backup commands work as described.</summary>
public sealed partial class OperationsDocumentTests
{
    private const string BackupHeading = "Back up and restore a cluster\n";

    private static readonly string[] Pages = ["managers.md", "backup.md", "security.md"];

    [Fact]
    public void Commands_OfSwarmctl_AreKnown()
    {
        using var output = new StringWriter();
        var cli = new Cli(
            output,
            output,
            TimeProvider.System,
            static _ => throw new InvalidOperationException("Nothing is run here."),
            live: false
        );
        string[] commands = [.. Commands(Text())];

        Assert.True(commands.Length > 20);
        Assert.All(commands, c => Assert.Empty(App.Build(cli).Parse(c["swarmctl ".Length..]).Errors));
    }

    [Fact]
    [Slow]
    public async Task Commands_OfBackups_BringBackWhatRan()
    {
        string directory = Directory.CreateTempSubdirectory("swarm-operations-").FullName;
        try
        {
            string chapter = Text().Split("\n## ").Single(static c => c.StartsWith(BackupHeading, StringComparison.Ordinal));
            string[] commands = [.. Commands(chapter)];
            Assert.Equal(["backup", "restore", "restore", "service"], commands.Select(static c => c.Split(' ')[1]));
            await File.WriteAllTextAsync(
                Path.Combine(directory, "backup.key"),
                "what openssl would have made\n",
                TestContext.Current.CancellationToken
            );
            await using TestManager old = await TestManager.StartAsync();
            await old.WriteAsync(static tx => RandomStore.Fill(tx, RandomStore.Cluster("old-one"), RandomStore.Objects(4)));
            await using TestManager fresh = await TestManager.StartAsync();
            await fresh.WriteAsync(static tx => RandomStore.Fill(tx, RandomStore.Cluster("new"), []));

            foreach (string command in commands)
            {
                TestManager manager = command == commands[0] ? old : fresh;
                string[] words = command
                    .Replace("cluster.backup", Path.Combine(directory, "cluster.backup"), StringComparison.Ordinal)
                    .Replace("backup.key", Path.Combine(directory, "backup.key"), StringComparison.Ordinal)
                    .Split(' ');
                (await manager.CtlAsync(words[1..])).Succeeded();
            }

            Assert.NotEmpty(fresh.Writer.Committed.All<Service>());
            Assert.Equal(RandomStore.Content(old.Writer.Committed), RandomStore.Content(fresh.Writer.Committed));
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    private static IEnumerable<string> Commands(string text) =>
        Block()
            .Matches(text)
            .SelectMany(static m => m.Groups[1].Value.Split('\n'))
            .Where(static l => l.StartsWith("swarmctl ", StringComparison.Ordinal));

    private static string Text() =>
        string.Concat(Pages.Select(static page => File.ReadAllText(Path.Combine(TestMachine.Repository, "docs", "guides", page))));

    [GeneratedRegex("```sh\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex Block();
}
