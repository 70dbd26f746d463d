// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf.Collections;
using Swarm.Core;
using Swarm.Unix;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// Flags for environment variables. As in Docker, a name without a value inherits its value from the current environment.
/// </summary>
internal sealed class EnvironmentFlags
{
    private readonly EditFlags _variables = new(
        static (name, description) => Flag.Many<string>(name, description, "NAME=VALUE", static text => [ResolveFromEnvironment(text)]),
        "--env",
        "environment variables",
        EditFlags.KeyOf
    );

    /// <summary>Gets the flag that replaces all variables.</summary>
    public Option<string[]> Replace => _variables.Replace;

    /// <summary>Gets the update-only flags that add or remove individual variables.</summary>
    public IEnumerable<Option> Edits => _variables.Edits;

    /// <summary>Gets the create-only flag that reads variables from files. Its parsed values are the variables, not the paths.</summary>
    public Option<string[]> File { get; } =
        Flag.Many(
            "--env-file",
            "Read environment variables from a file, one NAME=VALUE per line. --env takes precedence",
            "path",
            ReadFile
        );

    /// <summary>Applies the flags to a list of variables.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="variables">The variables, each as NAME=VALUE.</param>
    public void Apply(ParseResult result, RepeatedField<string> variables)
    {
        _variables.Apply(result, variables);
        HashSet<string> names = [.. variables.Select(EditFlags.KeyOf)];

        // If a name appears more than once, the last line wins.
        string[] added = [.. (result.GetValue(File) ?? []).AsEnumerable().Reverse().Where(v => names.Add(EditFlags.KeyOf(v))).Reverse()];
        variables.AddRange(added);
    }

    private static string ResolveFromEnvironment(string text) =>
        !text.Contains('=', StringComparison.Ordinal) && Environment.GetEnvironmentVariable(text) is { } value ? $"{text}={value}" : text;

    private static string[] ReadFile(string path)
    {
        try
        {
            return
            [
                .. EnvironmentFile
                    .Parse(UserFiles.ReadText(path), Environment.GetEnvironmentVariable, Reject)
                    .Select(static variable => $"{variable.Name}={variable.Value}"),
            ];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, e.Message, e);
        }

        SwarmException Reject(int line) => new(SwarmErrorCode.InvalidArgument, $"{path}:{line}: {EnvironmentFile.NameAdvice}");
    }
}
