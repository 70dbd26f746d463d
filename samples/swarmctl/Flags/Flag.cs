// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.CommandLine.Parsing;
using Swarm.Core;
using ProtoDuration = Google.Protobuf.WellKnownTypes.Duration;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// Factory methods for flags. Values are validated before connecting to the cluster, and errors name the flag, the value and the expected
/// format.
/// </summary>
internal static class Flag
{
    // CLI-specific hints to append to the library's error messages, which never mention flags.
    private static readonly Dictionary<string, string> _advice = new(StringComparer.Ordinal)
    {
        [FlagRules.MountFormat.Id] = "; repeat the flag for another mount",
        [SpecParser.DuplicatePortField.Id] = "; repeat the flag for another port",
    };

    /// <summary>Creates a string flag.</summary>
    /// <param name="name">The flag name, including dashes.</param>
    /// <param name="description">The one-line help text.</param>
    /// <param name="valueName">The value's placeholder in the help text.</param>
    public static Option<string?> Text(string name, string description, string valueName) =>
        new(name) { Description = description, HelpName = valueName };

    /// <summary>Creates a flag that accepts one of a fixed set of values.</summary>
    /// <param name="name">The flag name, including dashes.</param>
    /// <param name="description">The one-line help text.</param>
    /// <param name="words">The allowed values.</param>
    public static Option<string?> OneOf(string name, string description, params string[] words) => OneOf(name, description, words, []);

    /// <summary>Creates a flag that accepts one of a fixed set of values, some of them hidden.</summary>
    /// <param name="name">The flag name, including dashes.</param>
    /// <param name="description">The one-line help text.</param>
    /// <param name="words">The values listed in help and error messages.</param>
    /// <param name="hidden">Additional values that are accepted but not listed.</param>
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

    /// <summary>Creates a flag that is parsed into a reference type.</summary>
    /// <typeparam name="T">The type of the object.</typeparam>
    /// <param name="name">The flag name, including dashes.</param>
    /// <param name="description">The one-line help text.</param>
    /// <param name="valueName">The value's placeholder in the help text.</param>
    /// <param name="parse">Parses the value, or throws a <see cref="SwarmException"/> that describes the expected format.</param>
    public static Option<T?> Parsed<T>(string name, string description, string valueName, Func<string, T> parse)
        where T : class =>
        new(name)
        {
            Description = description,
            HelpName = valueName,
            CustomParser = result => ParseOrReport(result, name, parse),
        };

    /// <summary>Creates a flag that is parsed into a value type.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="name">The flag name, including dashes.</param>
    /// <param name="description">The one-line help text.</param>
    /// <param name="valueName">The value's placeholder in the help text.</param>
    /// <param name="parse">Parses the value, or throws a <see cref="SwarmException"/> that describes the expected format.</param>
    public static Option<T?> Value<T>(string name, string description, string valueName, Func<string, T> parse)
        where T : struct =>
        new(name)
        {
            Description = description,
            HelpName = valueName,
            CustomParser = result => ParseOrReport<T?>(result, name, text => parse(text)),
        };

    /// <summary>Creates a duration flag.</summary>
    /// <param name="name">The flag name, including dashes.</param>
    /// <param name="description">The one-line help text.</param>
    public static Option<TimeSpan?> Duration(string name, string description) => Value(name, description, "duration", GoDuration.Parse);

    /// <summary>Creates a flag for a certificate lifetime.</summary>
    /// <param name="name">The flag name, including dashes.</param>
    /// <param name="description">The one-line help text.</param>
    /// <returns>A duration option that also accepts days, such as <c>30d</c>.</returns>
    public static Option<TimeSpan?> Validity(string name, string description) => Value(name, description, "duration", Parse.Validity);

    /// <summary>Creates a flag for a non-negative integer.</summary>
    /// <param name="name">The flag name, including dashes.</param>
    /// <param name="description">The one-line help text.</param>
    public static Option<ulong?> Number(string name, string description) => Value(name, description, "number", Parse.Number);

    /// <summary>
    /// Creates a repeatable string flag. Values are taken verbatim, including commas and quotes. An empty value clears the list.
    /// </summary>
    /// <param name="name">The flag name, including dashes.</param>
    /// <param name="description">The one-line help text.</param>
    /// <param name="valueName">The value's placeholder in the help text.</param>
    public static Option<string[]> Texts(string name, string description, string valueName) =>
        Many<string>(name, description, valueName, static text => [text]);

    /// <summary>
    /// Creates a repeatable key-value flag. Values are taken verbatim, including commas and quotes. An empty value clears the list.
    /// </summary>
    /// <param name="name">The flag name, including dashes.</param>
    /// <param name="description">The one-line help text.</param>
    /// <returns>The option. Each value is KEY=VALUE, or KEY for a key with an empty value.</returns>
    public static Option<string[]> Pairs(string name, string description) => Many<string>(name, description, "KEY=VALUE", static text =>
        {
            Cli.Require(text.Length > 0 && text[0] != '=', "use KEY=VALUE");
            return [text];
        });

    /// <summary>Creates a repeatable flag that also accepts comma-separated values. An empty value clears the list.</summary>
    /// <param name="name">The flag name, including dashes.</param>
    /// <param name="description">The one-line help text.</param>
    /// <param name="valueName">The value's placeholder in the help text.</param>
    public static Option<string[]> List(string name, string description, string valueName) =>
        Many<string>(name, description, valueName, static text => text.Split(','));

    /// <summary>Creates a repeatable flag with a custom parser. An empty value clears the list.</summary>
    /// <typeparam name="T">The element type.</typeparam>
    /// <param name="name">The flag name, including dashes.</param>
    /// <param name="description">The one-line help text.</param>
    /// <param name="valueName">The value's placeholder in the help text.</param>
    /// <param name="parse">
    /// Parses one occurrence of the flag, or throws a <see cref="SwarmException"/> that describes the expected format.
    /// </param>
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
    /// <returns>False if the flag was omitted, even if it has a default value.</returns>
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

    /// <summary>
    /// Gets the value of a <see cref="OneOf(string, string, string[])"/> flag as an enum, or null if the flag was omitted.
    /// </summary>
    public static T? GetWord<T>(this ParseResult result, Option<string?> option)
        where T : struct, Enum => SpecParser.ParseEnum<T>(result.GetValue(option));

    /// <summary>Gets the value of a <see cref="Duration"/> flag as a Protobuf duration, or null if the flag was omitted.</summary>
    public static ProtoDuration? GetDuration(this ParseResult result, Option<TimeSpan?> option) =>
        result.GetValue(option) is { } time ? ProtoDuration.FromTimeSpan(time) : null;

    /// <summary>Adds aliases to a flag.</summary>
    public static Option<T> WithAlias<T>(this Option<T> option, params string[] aliases)
    {
        Array.ForEach(aliases, option.Aliases.Add);
        return option;
    }
}
