/** The JPA application that build-consumers builds for FencedShopIT. */
@NullMarked
package shop;

import org.jspecify.annotations.NullMarked;
