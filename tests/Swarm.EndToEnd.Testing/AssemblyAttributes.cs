// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;

// This library controls processes with POSIX signals.
[assembly: SupportedOSPlatform("linux")]
