// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Swarm.EngineApi.Http;

/// <summary>
/// The filters of a list request. Each key has several values. An object matches if it matches one value of each key, and all labels.
/// Immutable.
/// </summary>
internal sealed class Filters
{
    private readonly SortedDictionary<string, string[]> _values;

    private Filters(SortedDictionary<string, string[]> values) => _values = values;

    /// <summary>Gets the filters that match each object.</summary>
    public static Filters None { get; } = new(new SortedDictionary<string, string[]>());

    /// <summary>Gets the number of keys.</summary>
    public int Count => _values.Count;

    /// <summary>Gets the values of a key. Empty if the request does not contain the key.</summary>
    public IReadOnlyList<string> this[string key] => _values.GetValueOrDefault(key) ?? [];

    /// <summary>
    /// Parses filters. The <c>docker</c> command sends <c>{"name":{"web":true}}</c>. Older clients send <c>{"name":["web"]}</c>.
    /// </summary>
    /// <param name="text">The JSON text. Empty if there are no filters.</param>
    /// <exception cref="EngineApiException">The text is not valid.</exception>
    public static Filters Parse(string text)
    {
        if (text.Length == 0)
        {
            return None;
        }

        try
        {
            using JsonDocument document = JsonDocument.Parse(text);
            return document.RootElement.ValueKind switch
            {
                JsonValueKind.Null => None,
                JsonValueKind.Object => new Filters(ReadKeys(document.RootElement)),
                _ => throw Reject(""),
            };
        }
        catch (JsonException)
        {
            throw Reject("");
        }
    }

    /// <summary>Rejects unknown keys.</summary>
    /// <returns>This object.</returns>
    /// <exception cref="EngineApiException">The request contains another key.</exception>
    public Filters Accept(params ReadOnlySpan<string> keys)
    {
        foreach (string key in _values.Keys)
        {
            if (!keys.Contains(key))
            {
                throw Reject($" '{key}'");
            }
        }

        return this;
    }

    /// <summary>Adds a value to a key.</summary>
    public Filters With(string key, string value) =>
        new(new SortedDictionary<string, string[]>(_values, StringComparer.Ordinal) { [key] = [.. this[key], value] });

    /// <summary>Creates the query for a request to the engine.</summary>
    public string ToQuery()
    {
        var keys = _values.Select(static k =>
            KeyValuePair.Create<string, JsonNode?>(k.Key, new JsonArray([.. k.Value.Select(static v => (JsonNode?)v)]))
        );
        return "?filters=" + Uri.EscapeDataString(new JsonObject(keys).ToJsonString());
    }

    /// <summary>Gets whether the request contains a key.</summary>
    public bool Has(string key) => _values.ContainsKey(key);

    /// <summary>Gets the value of a key that is true or false.</summary>
    /// <returns>The value. Null if the request does not contain the key.</returns>
    /// <exception cref="EngineApiException">The value is not a boolean, or there are different values.</exception>
    public bool? GetFlag(string key)
    {
        if (!Has(key))
        {
            return null;
        }

        bool isTrue = this[key].Any(static v => v is "1" or "true");
        bool isFalse = this[key].Any(static v => v is "0" or "false");
        return isTrue != isFalse ? isTrue : throw Reject(this[key].Count == 0 ? $" '{key}'" : $" '{key}=[{string.Join(' ', this[key])}]'");
    }

    /// <summary>
    /// Gets the labels of a key, in the form of the control API: <c>k=v</c> requires a value, and <c>k</c> matches each value.
    /// </summary>
    public IDictionary<string, string> GetLabels(string key)
    {
        var labels = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (string label in this[key])
        {
            int end = label.IndexOf('=', StringComparison.Ordinal);
            labels[end < 0 ? label : label[..end]] = end < 0 ? "" : label[(end + 1)..];
        }

        return labels;
    }

    /// <summary>Gets whether labels match all labels of a key.</summary>
    public bool MatchesLabels(string key, IDictionary<string, string>? labels) =>
        this[key]
            .All(label =>
            {
                int end = label.IndexOf('=', StringComparison.Ordinal);
                return labels is not null
                    && labels.TryGetValue(end < 0 ? label : label[..end], out string? value)
                    && (end < 0 || value == label[(end + 1)..]);
            });

    /// <summary>Gets whether a text starts with one of the values of a key. True if there are no values.</summary>
    public bool MatchesPrefix(string key, string text) =>
        this[key].Count == 0 || this[key].Any(value => text.StartsWith(value, StringComparison.Ordinal));

    /// <summary>
    /// Gets whether a text matches one of the values of a key, which are regular expressions. True if there are no values.
    /// </summary>
    public bool MatchesPattern(string key, string text) => Matches(key, text) || this[key].Any(pattern => IsMatch(pattern, text));

    /// <summary>Gets whether a text is equal to one of the values of a key. True if there are no values.</summary>
    public bool Matches(string key, string text) => this[key].Count == 0 || this[key].Contains(text);

    private static bool IsMatch(string pattern, string text)
    {
        try
        {
            return Regex.IsMatch(text, pattern, RegexOptions.NonBacktracking | RegexOptions.CultureInvariant);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            // As in Docker, an invalid pattern only matches an equal text.
            return false;
        }
    }

    private static SortedDictionary<string, string[]> ReadKeys(JsonElement filters)
    {
        var values = new SortedDictionary<string, string[]>(StringComparer.Ordinal);
        foreach (JsonProperty key in filters.EnumerateObject())
        {
            values[key.Name] = key.Value.ValueKind switch
            {
                JsonValueKind.Null => [],
                JsonValueKind.Object =>
                [
                    .. key
                        .Value.EnumerateObject()
                        .Select(static value =>
                            value.Value.ValueKind is JsonValueKind.True or JsonValueKind.False ? value.Name : throw Reject("")
                        ),
                ],
                JsonValueKind.Array =>
                [
                    .. key
                        .Value.EnumerateArray()
                        .Select(static value => value.ValueKind == JsonValueKind.String ? value.GetString()! : throw Reject("")),
                ],
                _ => throw Reject(""),
            };
        }

        return values;
    }

    private static EngineApiException Reject(string filter) => EngineApiException.BadRequest($"invalid filter{filter}");
}
