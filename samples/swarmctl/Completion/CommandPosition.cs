// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.CommandLine.Completions;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// A place on a command line. The words before it select the command, and the flag or argument whose value is at this place. Immutable.
/// </summary>
internal sealed class CommandPosition
{
    private readonly RootCommand _root;
    private readonly Option? _option;
    private readonly int _arguments;
    private readonly bool _hasOnlyArguments;

    /// <summary>Finds the place.</summary>
    /// <param name="before">The complete words before the place, without the name of the program.</param>
    public CommandPosition(RootCommand root, IEnumerable<string> before)
    {
        _root = root;
        Command = root;
        Option? last = null;
        foreach (string word in before)
        {
            // Bash separates --format=json into three words.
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

    /// <summary>Gets the command.</summary>
    public Command Command { get; }

    /// <summary>
    /// Gets the kind of the value at this place: the first word of its name in the help, for example "service", or
    /// <see cref="ObjectNames.RunningTask"/>. Empty if there is no value.
    /// </summary>
    public string Kind =>
        ValueName.StartsWith(ObjectNames.RunningTask, StringComparison.Ordinal) ? ObjectNames.RunningTask : ValueName.Split(' ')[0];

    /// <summary>Gets whether the value continues after the name of an object, as in <c>web=5</c>.</summary>
    public bool ContinuesAfterName => ValueName.Contains('=', StringComparison.Ordinal);

    private string ValueName
    {
        get
        {
            if (_option is not null)
            {
                return _option.HelpName ?? "";
            }

            // The last argument can have several values.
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

    /// <summary>Gets whether a word at this place is the first argument of the command.</summary>
    /// <returns>False for a flag, the value of a flag, a subcommand or a later argument.</returns>
    public bool IsFirstArgument(string word) =>
        _option is null && _arguments == 0 && (_hasOnlyArguments || !word.StartsWith('-')) && FindCommand(word) is null;

    /// <summary>Gets the words that do not depend on the cluster: commands, flags and the fixed values of flags.</summary>
    /// <param name="start">The first characters of the word.</param>
    /// <returns>The words, in the order of the help.</returns>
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

    // Gets the flag whose value can be the next word. Of several short flags in one word, this is the last.
    private Option? FindOption(string word)
    {
        string[] names = word.Length > 2 && word[1] != '-' ? [.. word.Skip(1).Select(static c => $"-{c}")] : [word];
        Option? last = null;
        foreach (string name in names)
        {
            // After a short flag with a value, the rest of the word is this value.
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

/// <summary>A word that can follow on a command line.</summary>
/// <param name="Value">The word.</param>
/// <param name="Description">One line for shells that show descriptions. Can be empty.</param>
internal readonly record struct CompletionWord(string Value, string Description);
