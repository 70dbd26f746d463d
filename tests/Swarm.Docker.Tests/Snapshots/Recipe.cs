// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Swarm.EndToEnd.Testing;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>The text under one heading of a guide, without its subsections.</summary>
internal sealed partial class Recipe(string guide, string heading)
{
    private readonly string _text = Heading()
        .Split(File.ReadAllText(Path.Combine(Tool.Root, "docs", "guides", guide)))
        .Single(section => section.StartsWith(heading + "\n", StringComparison.Ordinal));

    /// <summary>Gets its shell code blocks.</summary>
    public string[] Blocks => [.. Block().Matches(_text).Select(static match => match.Groups[1].Value)];

    /// <summary>Returns a command, after checking that a sentence of the recipe gives it.</summary>
    public string Quote(string command)
    {
        Assert.Contains($"`{command}`", _text, StringComparison.Ordinal);
        return command;
    }

    [GeneratedRegex("^##+ ", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"```sh\n([\s\S]*?)```")]
    private static partial Regex Block();
}
