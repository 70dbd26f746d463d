// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.CommandLine.Parsing;
using Swarm.Core;
using ProtoDuration = Google.Protobuf.WellKnownTypes.Duration;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// Creates flags. An invalid value causes an error with the flag, the value and the valid format. The error occurs before the command
/// connects to the cluster.
/// </summary>
internal static class Flag
{
    // The library does not know flags, so its messages do not contain this advice.
    private static readonly Dictionary<string, string> _advice = new(StringComparer.Ordinal)
    {
        [FlagRules.MountForm.Id] = "; repeat the flag for another mount",
        [SpecText.RepeatedPortField.Id] = "; repeat the flag for another port",
    };

    /// <summary>Creates a flag for a text.</summary>
    /// <param name="name">The name of the flag, with dashes.</param>
    /// <param name="description">One line of help.</param>
    /// <param name="valueName">The name of the value in the help.</param>
    public static Option<string?> Text(string name, string description, string valueName) =>
        new(name) { Description = description, HelpName = valueName };

    /// <summary>Creates a flag for one of several words.</summary>
    /// <param name="name">The name of the flag, with dashes.</param>
    /// <param name="description">One line of help.</param>
    /// <param name="words">The valid words.</param>
    public static Option<string?> OneOf(string name, string description, params string[] words) => OneOf(name, description, words, []);

    /// <summary>Creates a flag for one of several words. It accepts more words than its help and its errors show.</summary>
    /// <param name="name">The name of the flag, with dashes.</param>
    /// <param name="description">One line of help.</param>
    /// <param name="words">The words that are shown.</param>
    /// <param name="hidden">The other valid words.</param>
    public static Option<string?> OneOf(string name, string description, string[] words, string[] hidden)
    {
        var option = new Option<string?>(name)
        {
            Description = description,
            HelpName = "word",
            CustomParser = result =>
                ParseOrReport(result, name, text => words.Contains(text) || hidden.Contains(text) ? text : throw Invalid(words)),
        };
        option.CompletionSources.Add(words);
        return option;
    }

    /// <summary>Creates a flag for an object that has a text form.</summary>
    /// <typeparam name="T">The type of the object.</typeparam>
    /// <param name="name">The name of the flag, with dashes.</param>
    /// <param name="description">One line of help.</param>
    /// <param name="valueName">The name of the value in the help.</param>
    /// <param name="parse">Parses the text. A <see cref="SwarmException"/> describes the valid format.</param>
    public static Option<T?> Parsed<T>(string name, string description, string valueName, Func<string, T> parse)
        where T : class =>
        new(name)
        {
            Description = description,
            HelpName = valueName,
            CustomParser = result => ParseOrReport(result, name, parse),
        };

    /// <summary>Creates a flag for a value that has a format.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="name">The name of the flag, with dashes.</param>
    /// <param name="description">One line of help.</param>
    /// <param name="valueName">The name of the value in the help.</param>
    /// <param name="parse">Parses the text. A <see cref="SwarmException"/> describes the valid format.</param>
    public static Option<T?> Value<T>(string name, string description, string valueName, Func<string, T> parse)
        where T : struct =>
        new(name)
        {
            Description = description,
            HelpName = valueName,
            CustomParser = result => ParseOrReport<T?>(result, name, text => parse(text)),
        };

    /// <summary>Creates a flag for a duration.</summary>
    /// <param name="name">The name of the flag, with dashes.</param>
    /// <param name="description">One line of help.</param>
    public static Option<TimeSpan?> Duration(string name, string description) => Value(name, description, "duration", GoDuration.Parse);

    /// <summary>Creates a flag for the validity of a certificate.</summary>
    /// <param name="name">The name of the flag, with dashes.</param>
    /// <param name="description">One line of help.</param>
    /// <returns>The option. Its value can be days, for example <c>30d</c>.</returns>
    public static Option<TimeSpan?> Validity(string name, string description) => Value(name, description, "duration", Parse.Validity);

    /// <summary>Creates a flag for a number that is not negative.</summary>
    /// <param name="name">The name of the flag, with dashes.</param>
    /// <param name="description">One line of help.</param>
    public static Option<ulong?> Number(string name, string description) => Value(name, description, "number", Parse.Number);

    /// <summary>
    /// Creates a flag for free text. The user can repeat the flag. Each value stays intact, with its commas and quotes. An empty value
    /// clears the list.
    /// </summary>
    /// <param name="name">The name of the flag, with dashes.</param>
    /// <param name="description">One line of help.</param>
    /// <param name="valueName">The name of the value in the help.</param>
    public static Option<string[]> Texts(string name, string description, string valueName) =>
        Many<string>(name, description, valueName, static text => [text]);

    /// <summary>
    /// Creates a flag for keys with free text. The user can repeat the flag. Each value stays intact, with its commas and quotes. An empty
    /// value clears the list.
    /// </summary>
    /// <param name="name">The name of the flag, with dashes.</param>
    /// <param name="description">One line of help.</param>
    /// <returns>The option. Each value is KEY=VALUE, or KEY for a key with an empty value.</returns>
    public static Option<string[]> Pairs(string name, string description) => Many<string>(name, description, "KEY=VALUE", static text =>
        {
            Cli.Require(text.Length > 0 && text[0] != '=', "use KEY=VALUE");
            return [text];
        });

    /// <summary>
    /// Creates a flag for values that never contain a comma. The user can repeat the flag, or separate the values with commas. An empty
    /// value clears the list.
    /// </summary>
    /// <param name="name">The name of the flag, with dashes.</param>
    /// <param name="description">One line of help.</param>
    /// <param name="valueName">The name of one value in the help.</param>
    public static Option<string[]> List(string name, string description, string valueName) =>
        Many<string>(name, description, valueName, static text => text.Split(','));

    /// <summary>Creates a flag for several values that have a format. An empty value clears the list.</summary>
    /// <typeparam name="T">The type of one value.</typeparam>
    /// <param name="name">The name of the flag, with dashes.</param>
    /// <param name="description">One line of help.</param>
    /// <param name="valueName">The name of one value in the help.</param>
    /// <param name="parse">Parses the text after the flag. A <see cref="SwarmException"/> describes the valid format.</param>
    public static Option<T[]> Many<T>(string name, string description, string valueName, Func<string, IEnumerable<T>> parse) =>
        new(name)
        {
            Description = description,
            HelpName = valueName,
            Arity = ArgumentArity.OneOrMore,
            CustomParser = result =>
                result.Tokens is [{ Value: "" }]
                    ? []
                    : [.. result.Tokens.SelectMany(token => ParseOrReport(result, name, token.Value, text => parse(text).ToArray()) ?? [])],
        };

    /// <summary>Checks whether the user set a flag.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="option">The flag.</param>
    /// <returns>False if the flag is missing, even if it has a default value.</returns>
    public static bool IsSet(this ParseResult result, Option option) => result.GetResult(option) is { Implicit: false };

    private static T? ParseOrReport<T>(ArgumentResult result, string name, Func<string, T> parse) =>
        ParseOrReport(result, name, result.Tokens.Count == 0 ? "" : result.Tokens[0].Value, parse);

    private static T? ParseOrReport<T>(ArgumentResult result, string name, string text, Func<string, T> parse)
    {
        try
        {
            return parse(text);
        }
        catch (SwarmException e)
        {
            result.AddError($"invalid value \"{text}\" for {name}: {e.Message}{_advice.GetValueOrDefault(e.Reason ?? "")}");
            return default;
        }
    }

    private static SwarmException Invalid(string[] words) =>
        new(SwarmErrorCode.InvalidArgument, $"use {string.Join(", ", words[..^1])}{(words.Length > 1 ? " or " : "")}{words[^1]}");

    /// <summary>Gets the value with the name of the word of a flag from <see cref="OneOf(string, string, string[])"/>. Null without the flag.</summary>
    public static T? GetWord<T>(this ParseResult result, Option<string?> option)
        where T : struct, Enum => SpecText.ParseWord<T>(result.GetValue(option));

    /// <summary>Gets the value of a flag from <see cref="Duration"/> as a message. Null without the flag.</summary>
    public static ProtoDuration? GetDuration(this ParseResult result, Option<TimeSpan?> option) =>
        result.GetValue(option) is { } time ? ProtoDuration.FromTimeSpan(time) : null;

    /// <summary>Gives a flag other names.</summary>
    public static Option<T> WithAlias<T>(this Option<T> option, params string[] aliases)
    {
        Array.ForEach(aliases, option.Aliases.Add);
        return option;
    }
}
