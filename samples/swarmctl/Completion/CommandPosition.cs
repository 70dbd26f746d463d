// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.CommandLine.Completions;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// An immutable position in a command line. The preceding words determine the current command and which flag or argument expects a value.
/// </summary>
internal sealed class CommandPosition
{
    private readonly RootCommand _root;
    private readonly Option? _option;
    private readonly int _arguments;
    private readonly bool _hasOnlyArguments;

    /// <summary>Determines the position from the preceding words.</summary>
    /// <param name="before">The complete words before the position, excluding the executable name.</param>
    public CommandPosition(RootCommand root, IEnumerable<string> before)
    {
        _root = root;
        Command = root;
        Option? last = null;
        foreach (string word in before)
        {
            // Bash splits --format=json into three words.
            if (word == "=")
            {
                continue;
            }

            if (last is not null && (HasValue(last) || word is "true" or "false"))
            {
                last = null;
            }
            else if (!_hasOnlyArguments && word.StartsWith('-'))
            {
                _hasOnlyArguments = word == "--";
                last = FindOption(word);
            }
            else if (_arguments == 0 && FindCommand(word) is { } subcommand)
            {
                Command = subcommand;
                last = null;
            }
            else
            {
                _arguments++;
                last = null;
            }
        }

        _option = last is not null && HasValue(last) ? last : null;
    }

    /// <summary>Gets the command that the preceding words select.</summary>
    public Command Command { get; }

    /// <summary>
    /// Gets the kind of value expected here: <see cref="ObjectNames.RunningTask"/>, the first word of the value's help placeholder (such as
    /// "service"), or an empty string if none is expected.
    /// </summary>
    public string Kind =>
        ValueName.StartsWith(ObjectNames.RunningTask, StringComparison.Ordinal) ? ObjectNames.RunningTask : ValueName.Split(' ')[0];

    /// <summary>Gets whether the object name is followed by a value, as in <c>web=5</c>.</summary>
    public bool ContinuesAfterName => ValueName.Contains('=', StringComparison.Ordinal);

    private string ValueName
    {
        get
        {
            if (_option is not null)
            {
                return _option.HelpName ?? "";
            }

            // The last argument may accept multiple values.
            IList<Argument> arguments = Command.Arguments;
            Argument? argument;
            if (_arguments < arguments.Count)
            {
                argument = arguments[_arguments];
            }
            else if (arguments.Count > 0 && arguments[^1].Arity.MaximumNumberOfValues > 1)
            {
                argument = arguments[^1];
            }
            else
            {
                argument = null;
            }

            return argument?.Name ?? "";
        }
    }

    private IEnumerable<Option> Options => Command.Options.Concat(_root.Options.Where(static o => o.Recursive)).Distinct();

    /// <summary>Determines whether a word at this position is the command's first argument.</summary>
    /// <returns>False for a flag, flag value, subcommand or later argument.</returns>
    public bool IsFirstArgument(string word) =>
        _option is null && _arguments == 0 && (_hasOnlyArguments || !word.StartsWith('-')) && FindCommand(word) is null;

    /// <summary>Gets the completions that don't require a cluster: commands, flags and fixed flag values.</summary>
    /// <param name="start">The prefix typed so far.</param>
    /// <returns>The completions, in the order that the help lists them.</returns>
    public IEnumerable<CompletionWord> GetWords(string start)
    {
        if (_option is not null)
        {
            return _option.GetCompletions(CompletionContext.Empty).Select(static c => new CompletionWord(c.Label, ""));
        }

        if (start.StartsWith('-') && !_hasOnlyArguments)
        {
            return Options.Where(static o => !o.Hidden).Select(static o => new CompletionWord(o.Name, o.Description ?? ""));
        }

        if (_arguments > 0)
        {
            return [];
        }

        return Command.Subcommands.Where(static c => !c.Hidden).Select(static c => new CompletionWord(c.Name, c.Description ?? ""));
    }

    private static bool HasValue(Option option) =>
        option.Arity.MaximumNumberOfValues > 0 && option.ValueType != typeof(bool) && option.ValueType != typeof(bool?);

    // Finds the flag that may take the next word as its value. For bundled short flags, that is the last one.
    private Option? FindOption(string word)
    {
        string[] names = word.Length > 2 && word[1] != '-' ? [.. word.Skip(1).Select(static c => $"-{c}")] : [word];
        Option? last = null;
        foreach (string name in names)
        {
            // A short flag that takes a value consumes the rest of the word.
            last = last is not null && HasValue(last) ? null : Options.FirstOrDefault(o => o.Name == name || o.Aliases.Contains(name));
            if (last is null)
            {
                return null;
            }
        }

        return last;
    }

    private Command? FindCommand(string word) => Command.Subcommands.FirstOrDefault(c => c.Name == word || c.Aliases.Contains(word));
}

/// <summary>A shell completion candidate.</summary>
/// <param name="Value">The text to insert.</param>
/// <param name="Description">A one-line description for shells that display one. May be empty.</param>
internal readonly record struct CompletionWord(string Value, string Description);
