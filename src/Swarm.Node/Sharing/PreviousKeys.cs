// SPDX-License-Identifier: Apache-2.0
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.Logging;

namespace Swarm.Hosting;

/// <summary>Reads the Data Protection keys that an application used before it shared them, and prepares them for the cluster.</summary>
internal sealed class PreviousKeys
{
    private const string DiscriminatorAttribute = "previousDiscriminator";

    /// <summary>Gets or sets the repository that the application configured, such as with <c>PersistKeysToFileSystem</c>.</summary>
    public IXmlRepository? Repository { get; set; }

    /// <summary>Gets a key's ID, or null for another element, such as a revocation.</summary>
    public static Guid? GetId(XElement element) => element.Name == "key" ? (Guid?)element.Attribute("id") : null;

    /// <summary>Gets the application discriminator that an imported key was used with, or null if it has not changed.</summary>
    public static string? GetDiscriminator(XElement key) => (string?)key.Attribute(DiscriminatorAttribute);

    /// <summary>Finds the repository that Data Protection uses if the application configures none, in the same order.</summary>
    public static IXmlRepository? FindDefaultRepository(ILoggerFactory loggers)
    {
        if (Environment.GetEnvironmentVariable("WEBSITE_INSTANCE_ID") is { Length: > 0 })
        {
            string home = Environment.GetEnvironmentVariable("HOME") ?? "";
            return new FileSystemXmlRepository(new DirectoryInfo(Path.Combine(home, "ASP.NET", "DataProtection-Keys")), loggers);
        }

        if (FileSystemXmlRepository.DefaultKeyStorageDirectory is { } directory)
        {
            return new FileSystemXmlRepository(directory, loggers);
        }

        return OperatingSystem.IsWindows() && RegistryXmlRepository.DefaultRegistryKey is { } key
            ? new RegistryXmlRepository(key, loggers)
            : null;
    }

    /// <summary>Returns copies of a repository's keys that only decrypt, newest first.</summary>
    /// <param name="repository">The repository, which is not changed.</param>
    /// <param name="discriminator">The application discriminator that the keys were used with, or null if it has not changed.</param>
    public static IReadOnlyList<XElement> Read(IXmlRepository repository, string? discriminator)
    {
        IReadOnlyCollection<XElement> all = repository.GetAllElements();

        // Revoked keys stay behind, because importing a revocation of "all keys" would also revoke the cluster's.
        XElement[] revocations = [.. all.Where(static element => element.Name == "revocation")];
        IEnumerable<XElement> keys = all.Where(key => GetId(key) is not null && !revocations.Any(revocation => Revokes(revocation, key)));
        return
        [
            .. keys.OrderByDescending(static key => (DateTimeOffset?)key.Element("creationDate")).Select(key => Retire(key, discriminator)),
        ];
    }

    private static bool Revokes(XElement revocation, XElement key)
    {
        string? id = (string?)revocation.Element("key")?.Attribute("id");
        return id == "*"
            ? (DateTimeOffset?)key.Element("creationDate") < (DateTimeOffset?)revocation.Element("revocationDate")
            : Guid.TryParse(id, out Guid revoked) && revoked == GetId(key);
    }

    // An imported key must never protect new data: other applications may have it, and other hosts may be unable to decrypt it.
    private static XElement Retire(XElement key, string? discriminator)
    {
        var retired = new XElement(key);
        retired.SetElementValue("activationDate", DateTimeOffset.UnixEpoch);
        retired.SetElementValue("expirationDate", DateTimeOffset.UnixEpoch);
        retired.SetAttributeValue(DiscriminatorAttribute, discriminator);
        return retired;
    }
}
