// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>--format</c> flag (alias <c>--output</c>), which selects JSON or template output.</summary>
internal sealed class FormatFlag
{
    private static readonly string[] _words = ["json", "text"];

    // Accepted for Docker compatibility. Plain text is already the default.
    private readonly Option<bool> _pretty = new("--pretty") { Hidden = true };

    /// <summary>Creates the flag.</summary>
    public FormatFlag()
    {
        const string Description = "Output format: json, text (default), or a template such as '{{.Name}}'";
        Option = Flag.Parsed("--format", Description, "format", OutputFormat.Parse);
        Option.Aliases.Add("--output");
        Option.CompletionSources.Add(_words);
    }

    /// <summary>Gets the underlying command-line option.</summary>
    public Option<OutputFormat?> Option { get; }

    /// <summary>Creates the flag for an <c>inspect</c> command, with Docker's <c>-f</c> alias.</summary>
    /// <returns>The format flag. Add its <see cref="Symbols"/> to the command.</returns>
    public static FormatFlag ForInspect()
    {
        var flag = new FormatFlag();
        flag.Option.Aliases.Add("-f");
        return flag;
    }

    /// <summary>Gets the flags to add to an <c>inspect</c> command.</summary>
    public IEnumerable<Symbol> Symbols => [Option, _pretty];

    /// <summary>Gets whether the user selected JSON.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <returns>True for JSON.</returns>
    public bool IsJson(ParseResult result) => result.GetValue(Option) is { IsJson: true };

    /// <summary>Prints one object if the user selected JSON or a template.</summary>
    /// <param name="run">The command invocation.</param>
    /// <param name="message">The object to print.</param>
    /// <returns>False if plain text was selected, in which case nothing is printed.</returns>
    public bool TryPrint(Invocation run, IMessage message)
    {
        switch (run.Get(Option))
        {
            case { IsJson: true }:
                Json.Write(run.Output, message);
                return true;
            case { Template: { } template }:
                run.Output.WriteLine(template.Format(message));
                return true;
            default:
                return false;
        }
    }

    /// <summary>Prints each object named in an <c>inspect</c> command. Plain-text entries are separated by a blank line.</summary>
    /// <typeparam name="T">The type of the objects.</typeparam>
    /// <param name="run">The command invocation.</param>
    /// <param name="ids">The argument that holds the IDs or names.</param>
    /// <param name="find">Looks up an object by ID or name.</param>
    /// <param name="print">Prints an object as plain text.</param>
    /// <returns>A task that completes when all objects have been printed.</returns>
    /// <exception cref="Swarm.Core.SwarmException">An object was not found. The others are still printed.</exception>
    public Task PrintEachAsync<T>(Invocation run, Argument<string[]> ids, Func<string, Task<T>> find, Func<T, Task> print)
        where T : IMessage
    {
        bool isFirst = true;
        return run.ForEachAsync(ids, async reference =>
        {
            T found = await find(reference);
            if (TryPrint(run, found))
            {
                return;
            }

            if (!isFirst)
            {
                await run.Output.WriteLineAsync();
            }

            isFirst = false;
            await print(found);
        });
    }
}

/// <summary>The parsed, immutable value of <c>--format</c> or <c>--output</c>.</summary>
/// <param name="IsJson">True for JSON.</param>
/// <param name="Template">The template, or null for plain text or JSON.</param>
internal sealed record OutputFormat(bool IsJson, Template? Template)
{
    /// <summary>Parses the value of the flag.</summary>
    /// <param name="text">"json", "text", "table" or a template.</param>
    /// <exception cref="Swarm.Core.SwarmException">The format is unknown, or the template is invalid.</exception>
    public static OutputFormat Parse(string text)
    {
        if (text is "json" or "text" or "table")
        {
            return new OutputFormat(text == "json", null);
        }

        Cli.Require(text.Contains("{{", StringComparison.Ordinal), "use json, text, or a template such as '{{.ID}} {{.Name}}'");
        return new OutputFormat(false, Template.Parse(text));
    }
}
