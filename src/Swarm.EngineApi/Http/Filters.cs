// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Swarm.EngineApi.Http;

/// <summary>
/// The filters for a list request. An object must match at least one value for each key, and every label filter. Immutable.
/// </summary>
internal sealed class Filters
{
    private readonly SortedDictionary<string, string[]> _values;

    private Filters(SortedDictionary<string, string[]> values) => _values = values;

    /// <summary>Gets an empty filter set, which matches everything.</summary>
    public static Filters None { get; } = new(new SortedDictionary<string, string[]>());

    /// <summary>Gets the number of keys.</summary>
    public int Count => _values.Count;

    /// <summary>Gets the values for a key, or an empty list if the key is absent.</summary>
    public IReadOnlyList<string> this[string key] => _values.GetValueOrDefault(key) ?? [];

    /// <summary>
    /// Parses filters. The <c>docker</c> command sends <c>{"name":{"web":true}}</c>. Older clients send <c>{"name":["web"]}</c>.
    /// </summary>
    /// <param name="text">The JSON, or an empty string for no filters.</param>
    /// <exception cref="EngineApiException">The filters are malformed.</exception>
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
    /// <exception cref="EngineApiException">The filters contain an unsupported key.</exception>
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

    /// <summary>Returns a copy with a value added to the given key.</summary>
    public Filters With(string key, string value) =>
        new(new SortedDictionary<string, string[]>(_values, StringComparer.Ordinal) { [key] = [.. this[key], value] });

    /// <summary>Creates a copy without some keys.</summary>
    public Filters Without(params string[] keys) =>
        new(new SortedDictionary<string, string[]>(_values.Where(v => !keys.Contains(v.Key)).ToDictionary(), StringComparer.Ordinal));

    /// <summary>Formats the filters as a query string for the engine.</summary>
    public string ToQuery()
    {
        var keys = _values.Select(static k =>
            KeyValuePair.Create<string, JsonNode?>(k.Key, new JsonArray([.. k.Value.Select(static v => (JsonNode?)v)]))
        );
        return "?filters=" + Uri.EscapeDataString(new JsonObject(keys).ToJsonString());
    }

    /// <summary>Gets whether the request contains a key.</summary>
    public bool Has(string key) => _values.ContainsKey(key);

    /// <summary>Gets the value of a Boolean filter.</summary>
    /// <returns>The value, or null if the key is absent.</returns>
    /// <exception cref="EngineApiException">The value is not a Boolean, or the values conflict.</exception>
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
    /// Converts label filters to the control API's format: <c>k=v</c> requires that value, and <c>k</c> matches any value.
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

    /// <summary>Checks whether the labels satisfy every label filter under a key.</summary>
    public bool MatchesLabels(string key, IDictionary<string, string>? labels) =>
        this[key]
            .All(label =>
            {
                int end = label.IndexOf('=', StringComparison.Ordinal);
                return labels is not null
                    && labels.TryGetValue(end < 0 ? label : label[..end], out string? value)
                    && (end < 0 || value == label[(end + 1)..]);
            });

    /// <summary>Checks whether a string starts with any of a key's values. Returns true if the key has none.</summary>
    public bool MatchesPrefix(string key, string text) =>
        this[key].Count == 0 || this[key].Any(value => text.StartsWith(value, StringComparison.Ordinal));

    /// <summary>Checks whether a string matches any of a key's values as a regular expression. Returns true if the key has none.</summary>
    public bool MatchesPattern(string key, string text) => Matches(key, text) || this[key].Any(pattern => IsMatch(pattern, text));

    /// <summary>Checks whether a string equals any of a key's values. Returns true if the key has none.</summary>
    public bool Matches(string key, string text) => this[key].Count == 0 || this[key].Contains(text);

    private static bool IsMatch(string pattern, string text)
    {
        try
        {
            return Regex.IsMatch(text, pattern, RegexOptions.NonBacktracking | RegexOptions.CultureInvariant);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            // As in Docker, an invalid pattern can only match literally.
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
