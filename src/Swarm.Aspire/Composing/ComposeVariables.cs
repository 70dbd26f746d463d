// SPDX-License-Identifier: Apache-2.0
using Aspire.Hosting.ApplicationModel;

namespace Swarm.Aspire.Composing;

/// <summary>
/// Collects the variables and secrets of a Compose file while it is written. Each value has its own variable. Not thread-safe.
/// </summary>
internal sealed class ComposeVariables
{
    private readonly SortedDictionary<string, ComposeVariable> _all = new(StringComparer.Ordinal);

    // The value to which each name belongs.
    private readonly Dictionary<string, (object Value, int Encodings)> _names = new(StringComparer.Ordinal);

    /// <summary>Creates an empty collection.</summary>
    /// <param name="parameters">
    /// The names of the parameters of the application. Their variables get these names first. So the names do not depend on the order of
    /// the resources.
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

    /// <summary>Gets the secrets that services use: their names in the Compose file, and the names of their variables.</summary>
    public SortedDictionary<string, string> Secrets { get; } = new(StringComparer.Ordinal);

    /// <summary>Adds the image of a resource that the application builds.</summary>
    /// <returns>The text for the Compose file. Without a value, the file is not valid.</returns>
    public string AddImage(IResource resource)
    {
        string name = GetName(CreateName(resource.Name) + "_IMAGE", resource);
        _all[name] = new ComposeVariable(name, $"the image of {resource.Name}", IsSecret: false) { Image = resource };
        return $"${{{name}:?}}";
    }

    /// <summary>Adds a value that is not secret.</summary>
    /// <param name="label">The name of the value.</param>
    /// <param name="source">The source of the value.</param>
    /// <param name="encodings">How many times the value must be encoded as a part of a URL.</param>
    /// <param name="isSecret">True if the value must not be in files. It can still be in the spec of a service.</param>
    /// <returns>The text for the Compose file.</returns>
    public string Add(string label, IValueProvider source, int encodings, bool isSecret = false) =>
        $"${{{AddValue(label, source, encodings, isSecret, isInText: true)}}}";

    /// <summary>Adds a secret.</summary>
    /// <param name="label">The name of the value.</param>
    /// <param name="source">The source of the value.</param>
    /// <param name="encodings">How many times the value must be encoded as a part of a URL.</param>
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
        // Only expressions identify their values. Other sources can have the same label, but different values.
        object value = source is IManifestExpressionProvider ? label : source;
        string name = GetName(CreateName(label) + string.Concat(Enumerable.Repeat("_URI", encodings)), value, encodings);
        string description = encodings == 0 ? label : $"{label}, encoded as a part of a URL";
        _all[name] = new ComposeVariable(name, description, isSecret)
        {
            Source = source,
            Encodings = encodings,
            IsInText = isInText || (_all.TryGetValue(name, out ComposeVariable? known) && known.IsInText),
        };
        return name;
    }

    // Adds a number if the name belongs to another value. The same value always gets the same name.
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

/// <summary>A value that is not in the Compose file, because it differs between deployments or is secret. Immutable.</summary>
/// <param name="Name">The name of the variable.</param>
/// <param name="Description">What the value is.</param>
/// <param name="IsSecret">True if the value must not be in files.</param>
internal sealed record ComposeVariable(string Name, string Description, bool IsSecret)
{
    /// <summary>Gets the source of the value. Null for an image.</summary>
    public IValueProvider? Source { get; init; }

    /// <summary>Gets whether a part of the Compose file contains the value as a text, for example an argument.</summary>
    public bool IsInText { get; init; }

    /// <summary>Gets how many times the value must be encoded as a part of a URL. 0 for most values.</summary>
    public int Encodings { get; init; }

    /// <summary>Gets the resource whose image is the value. Null for other values.</summary>
    public IResource? Image { get; init; }

    /// <summary>Encodes a text as a part of a URL.</summary>
    /// <param name="times">How many times. More than once if the URL is itself a part of another URL.</param>
    /// <returns>The encoded text.</returns>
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
    /// <returns>The value. Null if it is missing, or if the value is an image.</returns>
    public async Task<string?> ReadAsync(CancellationToken cancellationToken)
    {
        string? value = Source is null ? null : await Source.GetValueAsync(cancellationToken);
        return value is null ? null : Encode(value, Encodings);
    }
}
