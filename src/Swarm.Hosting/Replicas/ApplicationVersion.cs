// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;

namespace Swarm.Hosting;

/// <summary>
/// The version of a program, with the order of Semantic Versioning 2.0 (§11): 1.0.0-beta.2, 1.0.0-beta.11, 1.0.0, 1.2.0, 1.10.0. One to
/// four numbers are allowed, because .NET assemblies have four. Immutable.
/// </summary>
internal sealed class ApplicationVersion : IComparable<ApplicationVersion>
{
    private const int MaxNumbers = 4;
    private readonly int[] _numbers;
    private readonly string[] _preRelease;

    private ApplicationVersion(int[] numbers, string[] preRelease)
    {
        _numbers = numbers;
        _preRelease = preRelease;
    }

    /// <summary>
    /// Gets the version of the program that is running: the informational version of its entry assembly, or its assembly version. 0.0.0 if
    /// there is no entry assembly.
    /// </summary>
    public static ApplicationVersion Current { get; } = Find(Assembly.GetEntryAssembly());

    /// <summary>Gets an id that changes with the version, the source revision or the code of the entry assembly.</summary>
    public static string CurrentBuild { get; } = FindBuild(Assembly.GetEntryAssembly());

    /// <summary>Gets whether this is 1.0.0, the version of a project that sets no version.</summary>
    public bool IsDefault => _numbers is [1, 0, 0, 0] && _preRelease.Length == 0;

    /// <summary>Parses a version. The build number after a + is ignored.</summary>
    /// <returns>False if the text is not a version.</returns>
    public static bool TryParse(string? text, [NotNullWhen(true)] out ApplicationVersion? version)
    {
        version = null;
        string[] parts = (text ?? "").Split('+', 2)[0].Split('-', 2);
        string[] numbers = parts[0].Split('.');
        string[] preRelease = parts.Length > 1 ? parts[1].Split('.') : [];
        int[] values = new int[MaxNumbers];
        if (numbers.Length > MaxNumbers || !Array.TrueForAll(preRelease, IsIdentifier))
        {
            return false;
        }

        for (int i = 0; i < numbers.Length; i++)
        {
            if (!int.TryParse(numbers[i], NumberStyles.None, CultureInfo.InvariantCulture, out values[i]))
            {
                return false;
            }
        }

        version = new ApplicationVersion(values, preRelease);
        return true;
    }

    public int CompareTo(ApplicationVersion? other)
    {
        if (other is null)
        {
            return 1;
        }

        int byNumbers = _numbers.AsSpan().SequenceCompareTo(other._numbers);
        if (byNumbers != 0 || _preRelease.Length == 0 || other._preRelease.Length == 0)
        {
            // A version without a pre-release label is higher.
            return byNumbers != 0 ? byNumbers : other._preRelease.Length.CompareTo(_preRelease.Length);
        }

        for (int i = 0; i < Math.Min(_preRelease.Length, other._preRelease.Length); i++)
        {
            int byLabel = CompareIdentifiers(_preRelease[i], other._preRelease[i]);
            if (byLabel != 0)
            {
                return byLabel;
            }
        }

        return _preRelease.Length.CompareTo(other._preRelease.Length);
    }

    /// <summary>Returns the version with three numbers, or with four if the last one is not 0.</summary>
    public override string ToString()
    {
        string numbers = string.Join('.', _numbers[3] == 0 ? _numbers[..3] : _numbers);
        return _preRelease.Length == 0 ? numbers : $"{numbers}-{string.Join('.', _preRelease)}";
    }

    private static ApplicationVersion Find(Assembly? program)
    {
        string? informational = program?.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;
        return TryParse(informational, out ApplicationVersion? version) || TryParse(program?.GetName().Version?.ToString(), out version)
            ? version
            : new ApplicationVersion(new int[MaxNumbers], []);
    }

    private static string FindBuild(Assembly? program)
    {
        string? version = program?.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;

        // Native AOT does not always keep module ids.
        Guid? module = RuntimeFeature.IsDynamicCodeSupported ? program?.ManifestModule.ModuleVersionId : null;
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{version} {module}")).AsSpan(0, 8));
    }

    private static bool IsIdentifier(string text) => text.Length > 0 && text.All(static c => char.IsAsciiLetterOrDigit(c) || c == '-');

    // Numbers are lower than texts. So the shorter of two numbers is the lower one.
    private static int CompareIdentifiers(string a, string b)
    {
        bool isNumber = a.All(char.IsAsciiDigit);
        if (isNumber != b.All(char.IsAsciiDigit))
        {
            return isNumber ? -1 : 1;
        }

        int byLength = isNumber ? a.TrimStart('0').Length.CompareTo(b.TrimStart('0').Length) : 0;
        return byLength != 0 ? byLength : string.CompareOrdinal(isNumber ? a.TrimStart('0') : a, isNumber ? b.TrimStart('0') : b);
    }
}
