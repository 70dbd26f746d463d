// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection;

namespace Swarm.Hosting;

/// <summary>
/// Protects data under the shared application discriminator, and also reads data that was protected under an earlier one. Thread-safe.
/// </summary>
/// <param name="current">The protector for the shared discriminator.</param>
/// <param name="getPrevious">Returns the protectors for the same purposes under the earlier discriminators.</param>
internal sealed class FallbackDataProtector(IDataProtector current, Func<IEnumerable<IDataProtector>> getPrevious) : IPersistedDataProtector
{
    public IDataProtector CreateProtector(string purpose) =>
        new FallbackDataProtector(current.CreateProtector(purpose), () => getPrevious().Select(p => p.CreateProtector(purpose)));

    public byte[] Protect(byte[] plaintext) => current.Protect(plaintext);

    public byte[] Unprotect(byte[] protectedData) => TryEach(protector => protector.Unprotect(protectedData));

    public byte[] DangerousUnprotect(byte[] protectedData, bool ignoreRevocationErrors, out bool requiresMigration, out bool wasRevoked)
    {
        (byte[] data, requiresMigration, wasRevoked) = TryEach(protector =>
        {
            var persisted = (IPersistedDataProtector)protector;
            return (
                persisted.DangerousUnprotect(protectedData, ignoreRevocationErrors, out bool isOld, out bool isRevoked),
                isOld,
                isRevoked
            );
        });
        return data;
    }

    private T TryEach<T>(Func<IDataProtector, T> unprotect)
    {
        try
        {
            return unprotect(current);
        }
        catch (CryptographicException)
        {
            foreach (IDataProtector previous in getPrevious())
            {
                try
                {
                    return unprotect(previous);
                }
                catch (CryptographicException)
                {
                    // The first error is the one to report.
                }
            }

            throw;
        }
    }
}
