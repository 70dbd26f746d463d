// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf;

namespace Swarm.Samples.Swarmctl;

/// <summary>The flag --format, also called --output. It selects JSON or a template.</summary>
internal sealed class FormatFlag
{
    private static readonly string[] _words = ["json", "text"];

    // Plain text is the default here. Docker users request it with this flag.
    private readonly Option<bool> _pretty = new("--pretty") { Hidden = true };

    /// <summary>Creates the flag.</summary>
    public FormatFlag()
    {
        const string Description = "Output format: json, text (default), or a template such as '{{.Name}}'";
        Option = Flag.Parsed("--format", Description, "format", OutputFormat.Parse);
        Option.Aliases.Add("--output");
        Option.CompletionSources.Add(_words);
    }

    /// <summary>Gets the option for the parser.</summary>
    public Option<OutputFormat?> Option { get; }

    /// <summary>Creates the flags of an <c>inspect</c> command. There, docker also has the short name -f.</summary>
    /// <returns>The flag --format. <see cref="Symbols"/> contains all flags.</returns>
    public static FormatFlag ForInspect()
    {
        var flag = new FormatFlag();
        flag.Option.Aliases.Add("-f");
        return flag;
    }

    /// <summary>Gets all flags of an <c>inspect</c> command.</summary>
    public IEnumerable<Symbol> Symbols => [Option, _pretty];

    /// <summary>Gets whether the user selected JSON.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <returns>True for JSON.</returns>
    public bool IsJson(ParseResult result) => result.GetValue(Option) is { IsJson: true };

    /// <summary>Prints one object if the user selected JSON or a template.</summary>
    /// <param name="run">The run of the command.</param>
    /// <param name="message">The object.</param>
    /// <returns>False if the user wants plain text. Then nothing is printed.</returns>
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

    /// <summary>Prints the objects of an <c>inspect</c> command, with an empty line between texts.</summary>
    /// <typeparam name="T">The type of the objects.</typeparam>
    /// <param name="run">The run of the command.</param>
    /// <param name="ids">The argument with the ids or names.</param>
    /// <param name="find">Finds an object.</param>
    /// <param name="print">Prints an object as plain text.</param>
    /// <returns>Completes after the last object.</returns>
    /// <exception cref="Swarm.Core.SwarmException">An object was not found. The others were printed.</exception>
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

/// <summary>The value of <c>--format</c> or <c>--output</c>. Immutable.</summary>
/// <param name="IsJson">True for JSON.</param>
/// <param name="Template">The template. Null for plain text or JSON.</param>
internal sealed record OutputFormat(bool IsJson, Template? Template)
{
    /// <summary>Parses the value of the flag.</summary>
    /// <param name="text">"json", "text", "table" or a template.</param>
    /// <exception cref="Swarm.Core.SwarmException">The text is not a format, or the template is invalid.</exception>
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
