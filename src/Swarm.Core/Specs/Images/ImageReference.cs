// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Text.RegularExpressions;

namespace Swarm.Core.Internal;

/// <summary>
/// A parsed image reference, [REGISTRY[:PORT]/]REPOSITORY[:TAG][@ALGORITHM:HEX], following the grammar of the distribution project's
/// "reference" package. Clients only split a reference (<see cref="Parse"/>), managers validate its grammar (<see cref="IsValid"/>), and
/// nodes also check that an engine can pull it (<see cref="FindError"/>).
/// </summary>
/// <param name="Registry">The registry, such as localhost:5000. The default is docker.io.</param>
/// <param name="Repository">The repository, such as library/busybox. On docker.io, single-segment names get the library/ prefix.</param>
/// <param name="Tag">The tag. If omitted, it is null when there is a digest and <c>latest</c> otherwise.</param>
/// <param name="Digest">The digest, such as sha256:…, or null if there is none.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial record ImageReference(string Registry, string Repository, string? Tag, string? Digest)
{
    /// <summary>The registry used when a reference does not specify one.</summary>
    public const string DefaultRegistry = "docker.io";

    /// <summary>
    /// The registry name for images that exist only on nodes, as in <c>localhost/web:1.4</c>. A node that has such an image uses it without
    /// contacting a registry, which speeds up startup and prevents a registry from substituting another image.
    /// </summary>
    public const string LocalRegistry = "localhost";

    private const string LibraryPrefix = "library/";
    private const string DefaultTag = "latest";
    private const int MaxNameLength = 255;
    private const int MaxLength = 1024;

    /// <summary>Gets the tag, or <c>latest</c> if there is none.</summary>
    public string TagOrDefault => Tag ?? DefaultTag;

    /// <summary>Gets the short form, including tag and digest, that is used to create containers.</summary>
    public string Familiar => FamiliarName + Suffix;

    /// <summary>Gets the fully qualified form.</summary>
    public string Canonical => $"{Registry}/{Repository}{Suffix}";

    /// <summary>The version to pull: the digest, or the tag if there is no digest.</summary>
    public string PullTag => Digest ?? TagOrDefault;

    private string FamiliarName
    {
        get
        {
            if (Registry != DefaultRegistry)
            {
                return $"{Registry}/{Repository}";
            }

            return Repository.Split('/') is ["library", string name] ? name : Repository;
        }
    }

    private string Suffix => (Tag is null ? "" : ":" + Tag) + (Digest is null ? "" : "@" + Digest);

    /// <summary>Splits a reference into its components without validating their characters.</summary>
    /// <exception cref="SwarmException">The name or the tag is empty.</exception>
    public static ImageReference Parse(string text)
    {
        ImageReference image = Split(text, out string name);
        SpecRules.ImageForm.Require(name.Length > 0 && image.Tag is not "", text);

        // Treat a trailing "@" as no digest.
        return image.Digest is "" ? image with { Tag = image.TagOrDefault, Digest = null } : image;
    }

    /// <summary>
    /// Validates a reference's grammar. Any digest algorithm is accepted, but a bare 64-digit hexadecimal image ID is not.
    /// </summary>
    internal static bool IsValid(string text)
    {
        if (text.Length > MaxLength)
        {
            return false;
        }

        ImageReference image = Split(text, out string name);
        return name.Length <= MaxNameLength
            && (image.Digest is null || AnyDigestPattern().IsMatch(image.Digest))
            && image.FindNameError(text) is null;
    }

    /// <summary>Explains why an engine cannot use a reference, or returns null if it can.</summary>
    public static string? FindError(string text)
    {
        if (text.Length > MaxLength)
        {
            return Describe(text[..40] + "…", $"it is longer than {MaxLength} characters");
        }

        ImageReference image = Split(text, out _);
        if (image.Digest is { } digest && !KnownDigestPattern().IsMatch(digest))
        {
            return Describe(text, $"'{digest}' is not a valid digest. Use sha256: and 64 hexadecimal digits");
        }

        if (image.FindNameError(text) is { } problem)
        {
            return Describe(text, problem);
        }

        if (image.Registry.Length + 1 + image.Repository.Length > MaxNameLength)
        {
            return Describe(text[..40] + "…", $"the repository name is longer than {MaxNameLength} characters");
        }

        return null;
    }

    /// <inheritdoc/>
    public override string ToString() => Familiar;

    /// <summary>Returns whether two images are pulled from the same registry. Does not validate the references.</summary>
    public static bool HaveSameRegistry(string first, string second)
    {
        ArgumentNullException.ThrowIfNull(first);
        ArgumentNullException.ThrowIfNull(second);
        return string.Equals(Split(first, out _).Registry, Split(second, out _).Registry, StringComparison.OrdinalIgnoreCase);
    }

    // "name" receives the reference without its tag and digest.
    private static ImageReference Split(string text, out string name)
    {
        name = text;
        string? tag = DefaultTag;
        string? digest = null;
        int at = text.IndexOf('@', StringComparison.Ordinal);
        if (at >= 0)
        {
            // A reference with a digest has no default tag.
            name = text[..at];
            tag = null;
            digest = text[(at + 1)..];
        }

        // A colon before the last slash introduces the registry port, not a tag.
        int colon = name.LastIndexOf(':');
        if (colon > name.LastIndexOf('/'))
        {
            tag = name[(colon + 1)..];
            name = name[..colon];
        }

        // The first segment is a registry only if it looks like a host name: "a/b" is on docker.io, but "a.b/c" is not.
        int slash = name.IndexOf('/', StringComparison.Ordinal);
        string first = slash < 0 ? "" : name[..slash];
        bool isRegistry = first == LocalRegistry || first.AsSpan().ContainsAny('.', ':') || first.AsSpan().ContainsAnyInRange('A', 'Z');
        string registry = isRegistry && first != "index.docker.io" ? first : DefaultRegistry;
        string repository = isRegistry ? name[(slash + 1)..] : name;
        bool isOfficial = registry == DefaultRegistry && !repository.Contains('/', StringComparison.Ordinal);
        return new ImageReference(registry, isOfficial ? LibraryPrefix + repository : repository, tag, digest);
    }

    private static string Describe(string text, string problem) => $"invalid image reference '{text}': {problem}";

    private string? FindNameError(string text)
    {
        if (!TagPattern().IsMatch(TagOrDefault))
        {
            return $"'{Tag}' is not a valid tag. Use 1 to 128 letters, digits, '_', '.' and '-'. The first character must not be '.' or '-'";
        }

        if (IdPattern().IsMatch(text))
        {
            return "it is an image ID, but a name is required";
        }

        if (!RegistryPattern().IsMatch(Registry))
        {
            return $"'{Registry}' is not a valid registry";
        }

        if (Repository.AsSpan().ContainsAnyInRange('A', 'Z'))
        {
            return "the repository name must be lowercase";
        }

        if (!RepositoryPattern().IsMatch(Repository))
        {
            return "the repository name can contain only lowercase letters and digits, with '.', '_', '__' or '-' between them";
        }

        return null;
    }

    [GeneratedRegex(@"^[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}\z")]
    private static partial Regex TagPattern();

    [GeneratedRegex(@"^[a-f0-9]{64}\z")]
    private static partial Regex IdPattern();

    [GeneratedRegex(@"^[A-Za-z][A-Za-z0-9]*(?:[-_+.][A-Za-z][A-Za-z0-9]*)*:[0-9a-fA-F]{32,}\z")]
    private static partial Regex AnyDigestPattern();

    [GeneratedRegex(@"^(?:sha256:[0-9a-f]{64}|sha384:[0-9a-f]{96}|sha512:[0-9a-f]{128})\z")]
    private static partial Regex KnownDigestPattern();

    [GeneratedRegex(
        @"^(?:\[[a-fA-F0-9:]+\]|[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?(?:\.[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?)*)(?::[0-9]+)?\z"
    )]
    private static partial Regex RegistryPattern();

    [GeneratedRegex(@"^[a-z0-9]+(?:(?:\.|__?|-+)[a-z0-9]+)*(?:/[a-z0-9]+(?:(?:\.|__?|-+)[a-z0-9]+)*)*\z")]
    private static partial Regex RepositoryPattern();
}
