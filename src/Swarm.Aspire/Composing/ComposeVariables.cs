// SPDX-License-Identifier: Apache-2.0
using Aspire.Hosting.ApplicationModel;

namespace Swarm.Aspire.Composing;

/// <summary>
/// Collects variables and secrets while a Compose file is generated, with one variable per distinct value. Not thread-safe.
/// </summary>
internal sealed class ComposeVariables
{
    private readonly SortedDictionary<string, ComposeVariable> _all = new(StringComparer.Ordinal);

    // Maps each reserved variable name to its value.
    private readonly Dictionary<string, (object Value, int Encodings)> _names = new(StringComparer.Ordinal);

    /// <summary>Creates an empty collection.</summary>
    /// <param name="parameters">
    /// The application's parameter names. They are reserved first so that variable names do not depend on resource order.
    /// </param>
    public ComposeVariables(IEnumerable<string> parameters)
    {
        foreach (string parameter in parameters)
        {
            GetName(CreateName(parameter), parameter);
        }
    }

    /// <summary>Gets the variables, ordered by name.</summary>
    public IReadOnlyCollection<ComposeVariable> All => _all.Values;

    /// <summary>Gets a map from Compose secret names to variable names, for the secrets in use.</summary>
    public SortedDictionary<string, string> Secrets { get; } = new(StringComparer.Ordinal);

    /// <summary>Adds a variable for an image that the application builds.</summary>
    /// <returns>A Compose reference that requires the variable to have a value.</returns>
    public string AddImage(IResource resource)
    {
        string name = GetName(CreateName(resource.Name) + "_IMAGE", resource);
        _all[name] = new ComposeVariable(name, $"the image of {resource.Name}", IsSecret: false) { Image = resource };
        return $"${{{name}:?}}";
    }

    /// <summary>Adds a variable that is interpolated into the Compose file.</summary>
    /// <param name="label">The name of the value.</param>
    /// <param name="source">The source of the value.</param>
    /// <param name="encodings">The number of times to URL-encode the value.</param>
    /// <param name="isSecret">True to keep the value out of generated files. It may still appear in a service spec.</param>
    /// <returns>The Compose variable reference.</returns>
    public string Add(string label, IValueProvider source, int encodings, bool isSecret = false) =>
        $"${{{AddValue(label, source, encodings, isSecret, isInText: true)}}}";

    /// <summary>Adds a secret.</summary>
    /// <param name="label">The name of the value.</param>
    /// <param name="source">The source of the value.</param>
    /// <param name="encodings">The number of times to URL-encode the value.</param>
    /// <returns>The name of the secret in the Compose file.</returns>
    public string AddSecret(string label, IValueProvider source, int encodings)
    {
        string variable = AddValue(label, source, encodings, isSecret: true, isInText: false);
        string secret = variable.ToLowerInvariant().Replace('_', '-');
        Secrets[secret] = variable;
        return secret;
    }

    // For example, cache-password becomes CACHE_PASSWORD.
    private static string CreateName(string text)
    {
        string name = new([.. text.Trim('{', '}').Select(static c => char.IsAsciiLetterOrDigit(c) ? char.ToUpperInvariant(c) : '_')]);
        return name.Length == 0 || char.IsAsciiDigit(name[0]) ? "_" + name : name;
    }

    private string AddValue(string label, IValueProvider source, int encodings, bool isSecret, bool isInText)
    {
        // Only a manifest expression uniquely identifies a value. Other sources may share a label but differ in value.
        object value = source is IManifestExpressionProvider ? label : source;
        string name = GetName(CreateName(label) + string.Concat(Enumerable.Repeat("_URI", encodings)), value, encodings);
        string description = encodings == 0 ? label : $"{label}, URL-encoded";
        _all[name] = new ComposeVariable(name, description, isSecret)
        {
            Source = source,
            Encodings = encodings,
            IsInText = isInText || (_all.TryGetValue(name, out ComposeVariable? known) && known.IsInText),
        };
        return name;
    }

    // Appends a number if the name is taken by another value. The same value always gets the same name.
    private string GetName(string text, object value, int encodings = 0)
    {
        string name = text;
        for (int i = 2; !_names.TryAdd(name, (value, encodings)) && !_names[name].Equals((value, encodings)); i++)
        {
            name = $"{text}_{i}";
        }

        return name;
    }
}

/// <summary>A value kept out of the Compose file because it is secret or varies between deployments. Immutable.</summary>
/// <param name="Name">The name of the variable.</param>
/// <param name="Description">A description of the value.</param>
/// <param name="IsSecret">True to keep the value out of generated files.</param>
internal sealed record ComposeVariable(string Name, string Description, bool IsSecret)
{
    /// <summary>Gets the source of the value, or null for an image.</summary>
    public IValueProvider? Source { get; init; }

    /// <summary>Gets whether the value is interpolated directly into the Compose file, for example in an argument.</summary>
    public bool IsInText { get; init; }

    /// <summary>Gets the number of times to URL-encode the value, usually 0.</summary>
    public int Encodings { get; init; }

    /// <summary>Gets the resource whose image this variable names, if any.</summary>
    public IResource? Image { get; init; }

    /// <summary>URL-encodes a string.</summary>
    /// <param name="times">The number of times to encode it. Nested URLs need more than one.</param>
    /// <returns>The encoded string.</returns>
    public static string Encode(string text, int times)
    {
        string encoded = text;
        for (int i = 0; i < times; i++)
        {
            encoded = Uri.EscapeDataString(encoded);
        }

        return encoded;
    }

    /// <summary>Reads the value from its source.</summary>
    /// <returns>The value, or null if it is missing or the variable names an image.</returns>
    public async Task<string?> ReadAsync(CancellationToken cancellationToken)
    {
        string? value = Source is null ? null : await Source.GetValueAsync(cancellationToken);
        return value is null ? null : Encode(value, Encodings);
    }
}
