// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.Architecture.Tests;

/// <summary>Runs the formatter and ShellCheck. Fix formatting with <c>dotnet csharpier format .</c></summary>
[Level(TestLevel.Smoke)]
public sealed class CodeStyleTests
{
    [Fact]
    public async Task Code_IsFormatted() => await SucceedAsync("dotnet tool restore >/dev/null && dotnet csharpier check .");

    [Fact]
    [Needs("shellcheck")]
    public async Task Scripts_PassShellCheck()
    {
        IEnumerable<string> scripts = RepositoryRoot
            .Files("", "*")
            .Where(static file => Path.GetExtension(file) is ".sh" or "")
            .Where(static file => File.ReadLines(file).FirstOrDefault() is "#!/bin/sh" or "#!/usr/bin/env bash")
            .Select(RepositoryRoot.Relative);

        await SucceedAsync($"shellcheck --external-sources {string.Join(' ', scripts)}");
    }

    private static async Task SucceedAsync(string command)
    {
        ToolResult result = await Tool.RunLongProgramAsync("sh", null, "-c", $"cd \"$0\" && {command}", RepositoryRoot.Path);

        Assert.True(result.ExitCode == 0, result.Output + result.Error);
    }
}
