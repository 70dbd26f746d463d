// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Client;

namespace Swarm.Docker.Tests.Sandboxes;

internal static class RunAssertions
{
    public static RunResult Expect(
        this RunResult result,
        Func<RunResult, bool> condition,
        [CallerArgumentExpression(nameof(condition))] string expected = ""
    )
    {
        Assert.True(condition(result), $"Expected {expected}, but got: {result.Describe()}");
        return result;
    }

    public static RunResult ExpectExit(this RunResult result, int code, string output = "") =>
        result.Expect(
            r =>
                r is { Outcome: RunOutcome.Exited, StandardOutput.IsTruncated: false }
                && r.ExitCode == code
                && r.StandardOutput.Text == output,
            $"exit code {code} and output '{Excerpt(output)}'"
        );

    public static bool IsExactly(this RunOutput output, byte[] bytes) => !output.IsTruncated && output.Bytes.Span.SequenceEqual(bytes);

    public static bool HasFile(this RunResult result, string path, byte[] bytes) =>
        result.Files.TryGetValue(path, out byte[]? content) && content.AsSpan().SequenceEqual(bytes);

    public static string Describe(this RunResult result) =>
        $"{result.Outcome}, code {result.ExitCode}, after {result.Duration}: {result.Message}\n"
        + $"  stdout: {Describe(result.StandardOutput)}\n  stderr: {Describe(result.StandardError)}\n"
        + $"  files: {string.Join(", ", result.Files.Select(static file => $"{file.Key} ({file.Value.Length} bytes)"))}\n"
        + $"  skipped: {string.Join(", ", result.SkippedFiles)}";

    public static async Task ExpectEchoAsync(this Stream connection)
    {
        byte[] sent = SandboxLab.RandomBytes(10_000);
        byte[] received = new byte[sent.Length];
        await connection.WriteAsync(sent);
        await connection.ReadExactlyAsync(received);
        Assert.Equal(sent, received);
    }

    private static string Describe(RunOutput output) =>
        $"{output.Bytes.Length} bytes{(output.IsTruncated ? ", truncated" : "")}: '{Excerpt(output.Text)}'";

    private static string Excerpt(string text) => string.Concat(text.Take(200).Select(static c => c is >= ' ' and <= '~' ? c : '.'));
}
